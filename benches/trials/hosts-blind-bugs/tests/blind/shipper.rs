//! A shipper of events. The bug: it reconnects only after a reset or a close, so it ends when TCP gives up.

use std::cell::RefCell;
use std::collections::BTreeSet;
use std::io::{self, ErrorKind};
use std::rc::Rc;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use rumormill_hosts::{Budget, Test};
use tokio::io::{AsyncBufReadExt, AsyncWriteExt, BufReader};
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::mpsc::{self, UnboundedReceiver};
use tokio::time::{sleep, timeout};

const CONNECT_TIMEOUT: Duration = Duration::from_secs(5);
const RECONNECT_DELAY: Duration = Duration::from_secs(2);
const RESEND_INTERVAL: Duration = Duration::from_secs(10);
const PING_INTERVAL: Duration = Duration::from_secs(30);

#[derive(Clone, Copy, PartialEq)]
enum Reconnect {
    AfterAnyError,
    AfterDisconnect,
}

/// Stores each line, and acknowledges it by sending it back.
async fn collect(stored: Arc<Mutex<BTreeSet<String>>>) -> io::Result<()> {
    let listener = TcpListener::bind("0.0.0.0:6000").await?;
    loop {
        let mut lines = BufReader::new(listener.accept().await?.0).lines();
        let stored = stored.clone();
        tokio::spawn(async move {
            while let Some(line) = lines.next_line().await? {
                stored.lock().unwrap().insert(line.clone());
                lines.get_mut().write_all(format!("{line}\n").as_bytes()).await?;
            }
            io::Result::Ok(())
        });
    }
}

/// Sends events until the queue closes. Resends and pings let TCP notice a dead connection.
async fn send_events(
    stream: TcpStream,
    queue: &mut UnboundedReceiver<String>,
    in_flight: &mut Option<String>,
) -> io::Result<()> {
    let mut lines = BufReader::new(stream).lines();
    loop {
        if in_flight.is_none() {
            *in_flight = timeout(PING_INTERVAL, queue.recv()).await.unwrap_or(Some("ping".to_owned()));
        }
        let Some(event) = in_flight.clone() else { return Ok(()) };
        lines.get_mut().write_all(format!("{event}\n").as_bytes()).await?;

        while let Ok(reply) = timeout(RESEND_INTERVAL, lines.next_line()).await {
            if reply?.ok_or(ErrorKind::UnexpectedEof)? == event {
                *in_flight = None;
                break;
            }
        }
    }
}

fn is_disconnect(error: &io::Error) -> bool {
    use ErrorKind::{BrokenPipe, ConnectionAborted, ConnectionReset, NotConnected, UnexpectedEof};
    matches!(error.kind(), BrokenPipe | ConnectionAborted | ConnectionReset | NotConnected | UnexpectedEof)
}

async fn ship(mut queue: UnboundedReceiver<String>, reconnect: Reconnect) -> io::Result<()> {
    let mut in_flight = None;
    loop {
        if let Ok(Ok(stream)) = timeout(CONNECT_TIMEOUT, TcpStream::connect("collector:6000")).await {
            match send_events(stream, &mut queue, &mut in_flight).await {
                Err(error) if reconnect == Reconnect::AfterAnyError || is_disconnect(&error) => {}
                result => return result,
            }
        }
        sleep(RECONNECT_DELAY).await;
    }
}

/// Checks that every event reaches the collector in the end.
fn check(name: &'static str, reconnect: Reconnect) {
    Test::new(name, move |sim| {
        let stored = Arc::new(Mutex::new(BTreeSet::<String>::new()));
        let arrived = stored.clone();
        let emitted = Rc::new(RefCell::new(BTreeSet::<String>::new()));
        let expected = emitted.clone();

        sim.host("collector", async move || Ok(collect(stored.clone()).await?));
        sim.clients("app", 2, async move |_| {
            let (sender, queue) = mpsc::unbounded_channel::<String>();
            tokio::spawn(ship(queue, reconnect));
            Ok(sender)
        })
        .step("emit", async move |sender, step| {
            let event = format!("<event {}>", step.id());
            emitted.borrow_mut().insert(event.clone());
            Ok(sender.send(event)?)
        })
        .eventually(async move |sender| {
            if sender.is_closed() {
                return Err("the shipper has stopped".into());
            }
            let has_all = expected.borrow().is_subset(&arrived.lock().unwrap());
            if has_all { Ok(()) } else { Err("an event is missing".into()) }
        });
    })
    .assert_pass_within(Budget::Seconds(10));
}

#[test]
fn correct() {
    check("shipper-correct", Reconnect::AfterAnyError);
}

#[test]
fn planted() {
    check("shipper-planted", Reconnect::AfterDisconnect);
}
