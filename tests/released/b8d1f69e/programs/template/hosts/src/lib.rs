//! A key-value server and its client, on plain tokio. Nothing here knows the simulator.

use std::collections::HashMap;
use std::io;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use tokio::io::{AsyncBufReadExt, AsyncWriteExt, BufReader};
use tokio::net::{TcpListener, TcpStream};
use tokio::time::timeout;

const TIMEOUT: Duration = Duration::from_millis(300);

type Values = Arc<Mutex<HashMap<String, String>>>;

/// Answers the lines `SET KEY VALUE` and `GET KEY`. It keeps the values only in memory.
pub async fn serve(address: &str) -> io::Result<()> {
    let listener = TcpListener::bind(address).await?;
    let values = Values::default();
    loop {
        let (stream, _) = listener.accept().await?;
        tokio::spawn(answer(BufReader::new(stream), Arc::clone(&values)));
    }
}

async fn answer(mut stream: BufReader<TcpStream>, values: Values) -> io::Result<()> {
    loop {
        let reply = execute(&read_line(&mut stream).await?, &values);
        stream.write_all(format!("{reply}\n").as_bytes()).await?;
    }
}

fn execute(request: &str, values: &Values) -> String {
    let mut values = values.lock().expect("no task has panicked");
    match request.split(' ').collect::<Vec<_>>()[..] {
        ["SET", key, value] => {
            values.insert(key.to_owned(), value.to_owned());
            "OK".to_owned()
        }
        ["GET", key] => values.get(key).map_or("NONE".to_owned(), |value| format!("VALUE {value}")),
        _ => "ERROR".to_owned(),
    }
}

/// Reads a whole line. Half of one is an error, because the connection may have ended within a value.
async fn read_line(stream: &mut BufReader<TcpStream>) -> io::Result<String> {
    let mut line = String::new();
    stream.read_line(&mut line).await?;
    Ok(line.strip_suffix('\n').ok_or(io::ErrorKind::UnexpectedEof)?.to_owned())
}

/// A client that connects when it needs to.
pub struct Client {
    address: String,
    stream: Option<BufReader<TcpStream>>,
}

impl Client {
    pub fn new(address: &str) -> Client {
        Client { address: address.to_owned(), stream: None }
    }

    pub async fn set(&mut self, key: &str, value: u64) -> io::Result<()> {
        self.call(&format!("SET {key} {value}\n")).await.map(drop)
    }

    pub async fn get(&mut self, key: &str) -> io::Result<Option<u64>> {
        let reply = self.call(&format!("GET {key}\n")).await?;
        reply.strip_prefix("VALUE ").map(str::parse).transpose().map_err(io::Error::other)
    }

    async fn call(&mut self, request: &str) -> io::Result<String> {
        // To see a failure, replace `.unwrap_or_else(...)` with `?`, which keeps the connection.
        let result = timeout(TIMEOUT, self.exchange(request)).await.unwrap_or_else(|late| Err(late.into()));
        if result.is_err() {
            // The reply may still come, and the next call would take it for its own.
            self.stream = None;
        }
        result
    }

    async fn exchange(&mut self, request: &str) -> io::Result<String> {
        let stream = match &mut self.stream {
            Some(stream) => stream,
            None => self.stream.insert(BufReader::new(TcpStream::connect(&self.address).await?)),
        };
        stream.write_all(request.as_bytes()).await?;
        read_line(stream).await
    }
}
