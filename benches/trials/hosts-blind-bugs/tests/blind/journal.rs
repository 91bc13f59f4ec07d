//! A journal of orders. The bug: it goes on after a failed write, so half a record hides later ones.

use std::cell::RefCell;
use std::io::{self, Write};
use std::rc::Rc;
use std::time::Duration;

use rumormill_hosts::{Budget, Fault, OrUnknown, Test};
use rumormill_node::fs::{self, File};
use tokio::io::{AsyncBufReadExt, AsyncWriteExt, BufReader};
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::mpsc;

#[derive(Clone, Copy, PartialEq)]
enum OnWriteError {
    Stop,
    Continue,
}

fn to_record(order: &str) -> String {
    let checksum = order.bytes().fold(17_u32, |sum, byte| sum.wrapping_mul(16_777_619) ^ u32::from(byte));
    format!("{order} {checksum:08x}\n")
}

/// Returns the orders before the first damaged record, and a new journal that holds only those.
fn recover() -> io::Result<(Vec<String>, File)> {
    let bytes = match fs::read("journal") {
        Err(error) if error.kind() == io::ErrorKind::NotFound => Vec::new(),
        result => result?,
    };
    let orders: Vec<String> = String::from_utf8_lossy(&bytes)
        .split_inclusive('\n')
        .map_while(|record| {
            let (order, _) = record.split_once(' ')?;
            (to_record(order) == record).then(|| order.to_owned())
        })
        .collect();

    let mut file = File::create("journal.new")?;
    file.write_all(orders.iter().map(|order| to_record(order)).collect::<String>().as_bytes())?;
    file.sync_all()?;
    fs::rename("journal.new", "journal")?;
    File::open(".")?.sync_all()?;
    Ok((orders, file))
}

async fn read_line(stream: &mut BufReader<TcpStream>) -> io::Result<String> {
    let mut line = String::new();
    stream.read_line(&mut line).await?;
    line.strip_suffix('\n').map(str::to_owned).ok_or_else(|| io::ErrorKind::UnexpectedEof.into())
}

async fn call(address: &str, request: &str) -> io::Result<String> {
    let mut stream = BufReader::new(TcpStream::connect(address).await?);
    stream.write_all(format!("{request}\n").as_bytes()).await?;
    read_line(&mut stream).await
}

async fn serve(on_error: OnWriteError) -> io::Result<()> {
    let (mut orders, mut file) = recover()?;
    let listener = TcpListener::bind("0.0.0.0:6000").await?;
    let (sender, mut requests) = mpsc::unbounded_channel();
    tokio::spawn(async move {
        while let Ok((stream, _)) = listener.accept().await {
            let sender = sender.clone();
            tokio::spawn(async move {
                let mut stream = BufReader::new(stream);
                let request = read_line(&mut stream).await.ok()?;
                sender.send((request, stream)).ok()
            });
        }
    });

    while let Some((request, mut stream)) = requests.recv().await {
        let reply = if request == "LIST" {
            orders.join(" ")
        } else {
            match file.write_all(to_record(&request).as_bytes()) {
                Err(_) if on_error == OnWriteError::Continue => continue,
                result => result?,
            }
            file.sync_all()?;
            orders.push(request);
            "OK".to_owned()
        };
        tokio::spawn(async move { stream.write_all(format!("{reply}\n").as_bytes()).await });
    }
    Err(io::Error::other("the listener has failed"))
}

/// Checks that the journal lists every order that it has acknowledged.
fn check(name: &'static str, on_error: OnWriteError) {
    Test::new(name, move |sim| {
        let acknowledged = Rc::new(RefCell::new(Vec::<String>::new()));
        let expected = acknowledged.clone();

        let faults = [Fault::Kill, Fault::Crash, Fault::FullDisk];
        sim.host("journal", async move || Ok(serve(on_error).await?)).with_faults(faults);
        sim.clients("app", 2, async |_| Ok(()))
            .timeout(Duration::from_secs(5))
            .step("order", async move |_, step| {
                let order = step.id().to_string();
                call("journal:6000", &order).await.or_unknown()?;
                acknowledged.borrow_mut().push(order);
                Ok(())
            })
            .step("list", async move |_, _| {
                let orders = expected.borrow().clone();
                let listed = call("journal:6000", "LIST").await.or_unknown()?;
                for order in orders {
                    assert!(listed.split(' ').any(|other| other == order), "the order {order} is lost");
                }
                Ok(())
            });
    })
    .assert_pass_within(Budget::Seconds(10));
}

#[test]
fn correct() {
    check("journal-correct", OnWriteError::Stop);
}

#[test]
fn planted() {
    check("journal-planted", OnWriteError::Continue);
}
