//! A link that delivers frames at most once. The receiver sends heartbeats, and the sender connects again
//! when they stop.
//!
//! The bug: each heartbeat cancels the read of a frame, which loses the bytes read so far.

use std::io;
use std::pin::pin;
use std::time::Duration;

use rumormill_node::workload::channel::{Channel, Event, Message, Request, Response};
use rumormill_tokio::{ByteStream, prelude::*};
use tokio::io::{AsyncReadExt, AsyncWriteExt, ReadHalf, split};
use tokio::sync::mpsc;
use tokio::time::{interval, sleep, timeout};

const PORT: u16 = 7000;
const HEARTBEAT: Duration = Duration::from_millis(200);
const PATIENCE: Duration = Duration::from_secs(2);
const MAX_FRAME: u32 = 1 << 20;

pub struct Link {
    queue: mpsc::Sender<Message>,
}

impl AsyncNode for Link {
    const STREAM_TIMEOUT: Duration = crate::STREAM_TIMEOUT;

    type Workload = Channel;
    type Config = crate::Config;
    type Message = ();
    type Durable = ();

    async fn start(host: Host<Self>) -> Self {
        let mut listener = host.listen(PORT).expect("the port is free");
        let receiver = host.clone();
        tokio::spawn(async move {
            loop {
                tokio::spawn(receive(receiver.clone(), listener.accept().await));
            }
        });

        host.emit(Event::Connected);
        let (queue, mut queued) = mpsc::channel(64);
        tokio::spawn(async move {
            while send(&host, &mut queued).await.is_err() {
                sleep(HEARTBEAT).await;
            }
        });
        Link { queue }
    }

    async fn on_request(&self, Request::Send { message }: Request) -> Result<Response, Rejection> {
        match self.queue.try_send(message) {
            Ok(()) => Ok(Response::SendOk),
            Err(error) => reject(ErrorCode::TemporarilyUnavailable, error),
        }
    }
}

async fn send(host: &Host<Link>, queued: &mut mpsc::Receiver<Message>) -> io::Result<()> {
    let peer = host.peers().next().expect("there are two nodes");
    let (mut reader, mut writer) = split(timeout(PATIENCE, host.connect(peer, PORT)).await??);
    let write_frames = async {
        while let Some(message) = queued.recv().await {
            writer.write_all(&message.to_bytes()).await?;
        }
        Ok(())
    };
    let watch_heartbeats = async {
        loop {
            timeout(PATIENCE, reader.read_u8()).await??;
        }
    };
    tokio::select! {
        result = write_frames => result,
        result = watch_heartbeats => result,
    }
}

async fn receive(host: Host<Link>, stream: ByteStream) -> io::Result<()> {
    let (mut reader, mut writer) = split(stream);
    let mut heartbeats = interval(HEARTBEAT);
    loop {
        let mut frame = pin!(read_frame(&mut reader));
        loop {
            tokio::select! {
                event = &mut frame => break host.emit(event?),
                _ = heartbeats.tick() => writer.write_u8(0).await?,
            }
            if host.config().bug {
                break;
            }
        }
    }
}

async fn read_frame(reader: &mut ReadHalf<ByteStream>) -> io::Result<Event> {
    let id = reader.read_u32_le().await?;
    let size = reader.read_u32_le().await?;
    if size > MAX_FRAME {
        return Ok(Event::Corrupted);
    }

    let mut body = vec![0; size.max(Message::MIN_SIZE) as usize - 8];
    reader.read_exact(&mut body).await?;
    let message = Message::new(id, size);
    Ok(if message.to_bytes().ends_with(&body) { Event::Received { message } } else { Event::Corrupted })
}
