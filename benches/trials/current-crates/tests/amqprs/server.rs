//! A mock of a broker for AMQP 0-9-1. Each queue always has one message, which is the name of the queue.
//! The broker sends heartbeats, but does not expect any.

use std::io;
use std::time::Duration;

use tokio::io::{AsyncBufReadExt, AsyncReadExt, AsyncWriteExt, BufReader};
use tokio::net::{TcpListener, TcpStream};
use tokio::time::timeout;

pub const HEARTBEAT_TIMEOUT_SECONDS: u16 = 10;

const METHOD: u8 = 1;
const HEADER: u8 = 2;
const BODY: u8 = 3;
const HEARTBEAT: u8 = 8;
const FRAME_END: u8 = 0xce;

// A method is a class and a number within it, with two bytes each.
const CONNECTION_START: u32 = 10 << 16 | 10;
const CONNECTION_START_OK: u32 = 10 << 16 | 11;
const CONNECTION_TUNE: u32 = 10 << 16 | 30;
const CONNECTION_TUNE_OK: u32 = 10 << 16 | 31;
const CONNECTION_OPEN: u32 = 10 << 16 | 40;
const CONNECTION_CLOSE: u32 = 10 << 16 | 50;
const CHANNEL_OPEN: u32 = 20 << 16 | 10;
const CHANNEL_CLOSE: u32 = 20 << 16 | 40;
const QUEUE_DECLARE: u32 = 50 << 16 | 10;
const BASIC_GET: u32 = 60 << 16 | 70;

pub async fn listen(address: &str) -> io::Result<()> {
    let listener = TcpListener::bind(address).await?;
    loop {
        tokio::spawn(serve(listener.accept().await?.0));
    }
}

async fn serve(stream: TcpStream) -> io::Result<()> {
    let mut stream = BufReader::new(stream);
    stream.read_exact(&mut [0; 8]).await?;
    stream.write_all(&encode_start()).await?;

    let interval = Duration::from_secs(HEARTBEAT_TIMEOUT_SECONDS.into()) / 2;
    loop {
        while timeout(interval, stream.fill_buf()).await.is_err() {
            stream.write_all(&encode_frame(HEARTBEAT, 0, &[])).await?;
        }

        let kind = stream.read_u8().await?;
        let channel = stream.read_u16().await?;
        let mut payload = vec![0; stream.read_u32().await? as usize];
        stream.read_exact(&mut payload).await?;
        assert_eq!(stream.read_u8().await?, FRAME_END);

        let output = match kind {
            METHOD => answer(channel, &payload),
            _ => encode_frame(HEARTBEAT, 0, &[]),
        };
        stream.write_all(&output).await?;
    }
}

fn answer(channel: u16, payload: &[u8]) -> Vec<u8> {
    let (method, arguments) = payload.split_first_chunk().unwrap();
    let method = u32::from_be_bytes(*method);
    let confirm = |arguments: &[u8]| encode_method(channel, method + 1, arguments);
    let queue = || &arguments[3..][..arguments[2].into()];

    match method {
        CONNECTION_START_OK => {
            let channels = 2047_u16.to_be_bytes();
            let frame_size = 131_072_u32.to_be_bytes();
            let limits = [&channels[..], &frame_size, &HEARTBEAT_TIMEOUT_SECONDS.to_be_bytes()];
            encode_method(0, CONNECTION_TUNE, &limits.concat())
        }
        CONNECTION_TUNE_OK => Vec::new(),
        CONNECTION_OPEN => confirm(&[0]),
        CHANNEL_OPEN => confirm(&[0; 4]),
        CONNECTION_CLOSE | CHANNEL_CLOSE => confirm(&[]),
        QUEUE_DECLARE => confirm(&[&[queue().len() as u8], queue(), &[0, 0, 0, 1], &[0; 4]].concat()),
        BASIC_GET => {
            let header = [&[0, 60, 0, 0][..], &(queue().len() as u64).to_be_bytes(), &[0, 0]].concat();
            [confirm(&[0; 15]), encode_frame(HEADER, channel, &header), encode_frame(BODY, channel, queue())]
                .concat()
        }
        _ => panic!("the mock does not know the method {method:#x}"),
    }
}

fn encode_start() -> Vec<u8> {
    let version = vec![0, 9];
    let properties = encode_long(b"\x0ccapabilitiesF\0\0\0\0");
    let arguments = [version, properties, encode_long(b"PLAIN"), encode_long(b"en_US")];
    encode_method(0, CONNECTION_START, &arguments.concat())
}

fn encode_method(channel: u16, method: u32, arguments: &[u8]) -> Vec<u8> {
    encode_frame(METHOD, channel, &[&method.to_be_bytes(), arguments].concat())
}

fn encode_frame(kind: u8, channel: u16, payload: &[u8]) -> Vec<u8> {
    [&[kind][..], &channel.to_be_bytes(), &encode_long(payload), &[FRAME_END]].concat()
}

fn encode_long(bytes: &[u8]) -> Vec<u8> {
    [&(bytes.len() as u32).to_be_bytes(), bytes].concat()
}
