//! Drains a subscription of async-nats while three messages are in flight. The mock server sends them 50 ms
//! apart, and before it handles the `UNSUB`. Exits with 1 if the subscription ends without all three.

use std::error::Error;
use std::io;
use std::process::ExitCode;
use std::time::Duration;

use futures_util::StreamExt;
use tokio::io::{AsyncBufReadExt, AsyncWriteExt, BufReader};
use tokio::net::TcpListener;
use tokio::time::sleep;

const MESSAGES: usize = 3;

async fn serve(listener: TcpListener) -> io::Result<()> {
    let (reader, mut writer) = listener.accept().await?.0.into_split();
    writer.write_all(b"INFO {\"version\":\"2.10.0\",\"proto\":1,\"max_payload\":1048576}\r\n").await?;

    let mut lines = BufReader::new(reader).lines();
    while let Some(line) = lines.next_line().await? {
        match line.split_whitespace().collect::<Vec<_>>()[..] {
            ["PING"] => writer.write_all(b"PONG\r\n").await?,
            ["SUB", subject, id] => {
                for _ in 0..MESSAGES {
                    sleep(Duration::from_millis(50)).await;
                    writer.write_all(format!("MSG {subject} {id} 1\r\nx\r\n").as_bytes()).await?;
                }
            }
            _ => {}
        }
    }
    Ok(())
}

#[tokio::main]
async fn main() -> ExitCode {
    reproduce_defect().await.expect("the setup works")
}

async fn reproduce_defect() -> Result<ExitCode, Box<dyn Error>> {
    let listener = TcpListener::bind("127.0.0.1:0").await?;
    let address = listener.local_addr()?.to_string();
    tokio::spawn(serve(listener));

    let client = async_nats::connect(address).await?;
    let mut subscriber = client.subscribe("events").await?;
    subscriber.drain().await?;
    let received = subscriber.count().await;

    println!("the drained subscription has delivered {received} of {MESSAGES} messages");
    Ok(if received < MESSAGES { ExitCode::FAILURE } else { ExitCode::SUCCESS })
}
