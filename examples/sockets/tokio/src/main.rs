//! A broadcast node with tokio.
//! It pushes new values by UDP, and pulls all values by TCP each second, unless it is given an argument.

use std::collections::BTreeSet;
use std::io::Result;
use std::sync::{Arc, Mutex, MutexGuard};
use std::time::Duration;

use serde_json::{Value, json};
use tokio::io::{AsyncBufReadExt, AsyncReadExt, AsyncWriteExt, BufReader, stdin};
use tokio::net::{TcpListener, TcpStream, UdpSocket};

const PORT: u16 = 7000;

fn main() -> Result<()> {
    tokio::runtime::Builder::new_multi_thread().worker_threads(2).enable_all().build()?.block_on(serve())
}

/// Answers clients on stdin and stdout.
async fn serve() -> Result<()> {
    let socket = Arc::new(UdpSocket::bind(("0.0.0.0", PORT)).await?);
    tokio::spawn(receive_pushes(socket.clone()));
    tokio::spawn(answer_pulls(TcpListener::bind(("0.0.0.0", PORT)).await?));
    let mut lines = BufReader::new(stdin()).lines();
    let mut peers = Vec::<String>::new();
    while let Some(line) = lines.next_line().await? {
        let request: Value = serde_json::from_str(&line)?;
        let me = &request["dest"];
        let body = &request["body"];
        let kind = body["type"].as_str().unwrap_or_default();

        let mut response = json!({ "type": format!("{kind}_ok"), "in_reply_to": body["msg_id"] });
        match kind {
            "init" => {
                peers = serde_json::from_value(body["node_ids"].clone())?;
                peers.retain(|peer| peer != me);
                if std::env::args().len() == 1 {
                    tokio::spawn(pull_periodically(peers.clone()));
                }
            }
            "broadcast" => {
                let update = serde_json::to_vec(&[&body["message"]])?;
                merge(&update)?;
                for peer in &peers {
                    socket.send_to(&update, (peer.as_str(), PORT)).await?;
                }
            }
            "read" => response["messages"] = json!(*values()),
            _ => {}
        }

        println!("{}", json!({ "src": me, "dest": request["src"], "body": response }));
    }
    Ok(())
}

fn values() -> MutexGuard<'static, BTreeSet<i64>> {
    static VALUES: Mutex<BTreeSet<i64>> = Mutex::new(BTreeSet::new());
    VALUES.lock().expect("no task panics")
}

fn merge(update: &[u8]) -> Result<()> {
    values().extend(serde_json::from_slice::<Vec<i64>>(update)?);
    Ok(())
}

async fn receive_pushes(socket: Arc<UdpSocket>) -> Result<()> {
    let mut buffer = [0; 1500];
    loop {
        let length = socket.recv(&mut buffer).await?;
        merge(&buffer[..length])?;
    }
}

async fn answer_pulls(listener: TcpListener) -> Result<()> {
    loop {
        let (mut stream, _) = listener.accept().await?;
        let state = serde_json::to_vec(&*values())?;
        tokio::spawn(async move { stream.write_all(&state).await });
    }
}

async fn pull_periodically(peers: Vec<String>) {
    for peer in peers.into_iter().cycle() {
        tokio::time::sleep(Duration::from_secs(1)).await;
        tokio::spawn(async {
            let mut state = Vec::new();
            TcpStream::connect((peer, PORT)).await?.read_to_end(&mut state).await?;
            merge(&state)
        });
    }
}
