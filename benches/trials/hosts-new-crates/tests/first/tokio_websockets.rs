//! A feed that resumes after a reconnection. Planted: from what was sent, not what was received.

use std::{
    cell::RefCell,
    error::Error,
    rc::Rc,
    sync::{Arc, Mutex},
};

use futures::{SinkExt, StreamExt};
use rumormill_hosts::{NetworkFault, Test};
use tokio::{
    net::TcpStream,
    sync::watch,
    time::{sleep, timeout},
};
use tokio_websockets::{ClientBuilder, Message, ServerBuilder};

use crate::{SECOND, Variant, budget, listen};

type Outcome = Result<(), Box<dyn Error + Send + Sync>>;
type Received = Arc<Mutex<Vec<u64>>>;

async fn serve(
    socket: TcpStream,
    mut log: watch::Receiver<Vec<u64>>,
    sent: Arc<Mutex<usize>>,
    variant: Variant,
) -> Outcome {
    let (request, mut socket) = ServerBuilder::new().accept(socket).await?;
    let mut next = match variant {
        Variant::Right => request.uri().query().ok_or("no offset")?.parse()?,
        Variant::Planted => *sent.lock().unwrap(),
    };
    loop {
        let event = log.borrow_and_update().get(next).copied();
        if let Some(event) = event {
            socket.send(Message::text(event.to_string())).await?;
            next += 1;
            *sent.lock().unwrap() = next;
        } else if let Ok(change) = timeout(5 * SECOND, log.changed()).await {
            change?;
        } else {
            socket.send(Message::pong("heartbeat")).await?;
        }
    }
}

async fn follow(received: &Received) -> Outcome {
    let uri = format!("ws://feed:8080/events?{}", received.lock().unwrap().len());
    let (mut socket, _) = timeout(5 * SECOND, ClientBuilder::new().uri(&uri)?.connect()).await??;
    while let Some(message) = timeout(15 * SECOND, socket.next()).await? {
        if let Some(text) = message?.as_text() {
            received.lock().unwrap().push(text.parse()?);
        }
    }
    Ok(())
}

fn subscribe() -> Received {
    let received = Received::default();
    let output = received.clone();
    tokio::spawn(async move {
        loop {
            let _ = follow(&output).await;
            sleep(SECOND).await;
        }
    });
    received
}

fn test(name: &'static str, variant: Variant) {
    Test::new(name, move |sim| {
        let published = Rc::new(RefCell::new(Vec::new()));
        let expected = published.clone();
        sim.with_faults([NetworkFault::SilentDrop]);
        sim.host("feed", async move || {
            let (publisher, log) = watch::channel(Vec::new());
            let sent = Arc::new(Mutex::new(0));
            tokio::spawn(listen(8080, move |socket| serve(socket, log.clone(), sent.clone(), variant)));
            Ok(publisher)
        })
        .step("publish", async move |publisher, step| {
            publisher.send_modify(|log| log.push(step.id()));
            published.borrow_mut().push(step.id());
            Ok(())
        });
        sim.clients("reader", 1, async |_| Ok(subscribe())).eventually(async move |received| {
            if *received.lock().unwrap() != *expected.borrow() {
                return Err("the received events are not the published ones".into());
            }
            Ok(())
        });
    })
    .assert_pass_within(budget());
}

#[test]
fn right() {
    test("tokio-websockets-right", Variant::Right);
}

#[test]
fn planted() {
    test("tokio-websockets-planted", Variant::Planted);
}
