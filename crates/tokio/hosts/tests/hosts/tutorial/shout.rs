use std::io;
use std::time::Duration;

use tokio::io::{AsyncBufReadExt, AsyncWriteExt, BufReader};
use tokio::net::{TcpListener, TcpStream};
use tokio::time::timeout;

const TIMEOUT: Duration = Duration::from_millis(300);

type Stream = BufReader<TcpStream>;

pub async fn serve(address: &str) -> io::Result<()> {
    let listener = TcpListener::bind(address).await?;
    loop {
        let (stream, _) = listener.accept().await?;
        tokio::spawn(answer(BufReader::new(stream)));
    }
}

async fn answer(mut stream: Stream) -> io::Result<()> {
    loop {
        let line = read_line(&mut stream).await?;
        stream.write_all(line.to_uppercase().as_bytes()).await?;
    }
}

async fn read_line(stream: &mut Stream) -> io::Result<String> {
    let mut line = String::new();
    stream.read_line(&mut line).await?;
    if line.ends_with('\n') { Ok(line) } else { Err(io::ErrorKind::UnexpectedEof.into()) }
}

#[derive(Default)]
pub struct Client {
    stream: Option<Stream>,
}

impl Client {
    pub async fn shout(&mut self, line: &str) -> io::Result<String> {
        let result = timeout(TIMEOUT, self.exchange(line)).await?;
        if result.is_err() {
            self.stream = None;
        }
        result
    }

    async fn exchange(&mut self, line: &str) -> io::Result<String> {
        let stream = match &mut self.stream {
            Some(stream) => stream,
            None => self.stream.insert(BufReader::new(TcpStream::connect("server:6000").await?)),
        };
        stream.write_all(line.as_bytes()).await?;
        read_line(stream).await
    }
}
