//! A unit converter over TCP. A client prepares a factor once, and then applies it by its handle.
//! A request is `operation: u8, handle: u16, operand: u32`. Its reply is `status: u8, result: u64`.

use std::sync::{Arc, Mutex};
use std::{collections::HashMap, io, time::Duration};

use rumormill_hosts::{Budget, Fault, OrUnknown, Test};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpListener, TcpStream};

use crate::Variant;

const PREPARE: u8 = 1;
const APPLY: u8 = 2;
const OK: u8 = 0;
const UNKNOWN_HANDLE: u8 = 1;

async fn serve() -> io::Result<()> {
    let listener = TcpListener::bind("0.0.0.0:7300").await?;
    log::info!("listening on port 7300");
    let factors = Arc::default();
    loop {
        let (stream, peer) = listener.accept().await?;
        log::debug!("accepted {peer}");
        tokio::spawn(answer(stream, Arc::clone(&factors)));
    }
}

async fn answer(mut stream: TcpStream, factors: Arc<Mutex<Vec<u64>>>) -> io::Result<()> {
    loop {
        let operation = stream.read_u8().await?;
        let handle = usize::from(stream.read_u16().await?);
        let operand = u64::from(stream.read_u32().await?);

        let (status, result) = {
            let mut factors = factors.lock().unwrap();
            if operation == PREPARE {
                factors.push(operand);
                (OK, factors.len() as u64 - 1)
            } else {
                factors.get(handle).map_or((UNKNOWN_HANDLE, 0), |factor| (OK, factor * operand))
            }
        };
        stream.write_all(&[&[status][..], &result.to_be_bytes()].concat()).await?;
    }
}

async fn call(stream: &mut TcpStream, operation: u8, handle: u16, operand: u32) -> io::Result<(u8, u64)> {
    stream.write_all(&[&[operation][..], &handle.to_be_bytes(), &operand.to_be_bytes()].concat()).await?;
    Ok((stream.read_u8().await?, stream.read_u64().await?))
}

#[derive(Default)]
struct Client {
    stream: Option<TcpStream>,
    handles: HashMap<u32, u16>,
}

impl Client {
    async fn convert(&mut self, value: u32, factor: u32, variant: Variant) -> io::Result<u64> {
        let mut stream = match self.stream.take() {
            Some(stream) => stream,
            None => {
                log::info!("connecting to converter:7300");
                if variant == Variant::Correct {
                    self.handles.clear();
                }
                TcpStream::connect("converter:7300").await?
            }
        };
        loop {
            if let Some(&handle) = self.handles.get(&factor)
                && let (OK, result) = call(&mut stream, APPLY, handle, value).await?
            {
                self.stream = Some(stream);
                return Ok(result);
            }
            log::debug!("preparing factor {factor}");
            let (_, handle) = call(&mut stream, PREPARE, 0, factor).await?;
            self.handles.insert(factor, handle as u16);
        }
    }
}

fn check(name: &'static str, variant: Variant, budget: Budget) {
    Test::new(name, move |sim| {
        sim.host("converter", async || Ok(serve().await?)).with_faults([Fault::Kill]);
        sim.clients("app", 2, async |_| Ok(Client::default())).timeout(Duration::from_secs(1)).step(
            "convert",
            async move |client, step| {
                let factor = [12, 60, 1000][step.random_below(3) as usize];
                let value = 1 + step.random_below(900) as u32;
                let result = client.convert(value, factor, variant).await.or_unknown()?;
                assert_eq!(result, u64::from(value * factor), "unexpected result");
                Ok(())
            },
        );
    })
    .capture_logs()
    .assert_pass_within(budget);
}

#[test]
fn correct() {
    check("converter-correct", Variant::Correct, Budget::Seconds(4));
}

#[test]
fn planted() {
    check("converter", Variant::Planted, Budget::Seconds(15));
}
