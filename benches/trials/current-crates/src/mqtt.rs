//! Both ends of an MQTT 3.1.1 connection on which a client publishes numbers with QoS 1.
//!
//! This is no whole broker: the caller decides when to acknowledge a message, and when to disconnect.

use std::io;
use std::time::Duration;

use bytes::BytesMut;
use rumqttc::mqttbytes::Error::InsufficientBytes;
use rumqttc::{AsyncClient, ConnAck, ConnectReturnCode, MqttOptions, Packet, PubAck};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpListener, TcpStream};
use tokio::time::{sleep, timeout};

/// Maximum number of requests that wait for the client's event loop, as in the examples of rumqttc.
pub const QUEUE_CAPACITY: usize = 10;

const MAX_PACKET_BYTES: usize = 1024;

/// Starts a client with a persistent session. A task polls its event loop, and so reconnects after errors.
pub fn start_client(mut options: MqttOptions) -> AsyncClient {
    options.set_clean_session(false);
    let (client, mut events) = AsyncClient::new(options, QUEUE_CAPACITY);
    tokio::spawn(async move {
        loop {
            if let Err(error) = events.poll().await {
                eprintln!("WARN the connection has failed: {error}");
                sleep(Duration::from_secs(1)).await;
            }
        }
    });
    client
}

/// What the broker says about the client's session.
#[derive(Clone, Copy, PartialEq)]
pub enum Session {
    New,
    Resumed,
}

/// A message that the broker has read.
pub struct Message {
    pub number: u64,
    packet_id: u16,
}

/// The broker's end of a connection.
pub struct Connection {
    stream: TcpStream,
    input: BytesMut,
}

impl Connection {
    /// Accepts the next client, and makes the whole handshake.
    pub async fn accept(listener: &TcpListener, session: Session) -> io::Result<Connection> {
        let (stream, _) = listener.accept().await?;
        let mut connection = Connection::read_connect(stream).await?;
        connection.confirm(session).await?;
        Ok(connection)
    }

    /// Waits for the client's CONNECT.
    pub async fn read_connect(stream: TcpStream) -> io::Result<Connection> {
        let mut connection = Connection { stream, input: BytesMut::new() };
        match connection.read().await? {
            Packet::Connect(_) => Ok(connection),
            other => Err(io::Error::other(format!("expected CONNECT, but got {other:?}"))),
        }
    }

    /// Replies to the client's CONNECT.
    pub async fn confirm(&mut self, session: Session) -> io::Result<()> {
        let reply = ConnAck::new(ConnectReturnCode::Success, session == Session::Resumed);
        self.write(Packet::ConnAck(reply)).await
    }

    /// Returns the next message, and meanwhile replies to pings.
    pub async fn read_message(&mut self) -> io::Result<Message> {
        loop {
            match self.read().await? {
                Packet::Publish(publish) => {
                    let text = String::from_utf8_lossy(&publish.payload);
                    let number = text.parse().map_err(io::Error::other)?;
                    return Ok(Message { number, packet_id: publish.pkid });
                }
                Packet::PingReq => self.write(Packet::PingResp).await?,
                other => return Err(io::Error::other(format!("expected PUBLISH, but got {other:?}"))),
            }
        }
    }

    /// Tells the client that the broker has taken over a message.
    pub async fn acknowledge(&mut self, message: &Message) -> io::Result<()> {
        self.write(Packet::PubAck(PubAck::new(message.packet_id))).await
    }

    /// Acknowledges messages until none has come for three seconds, and returns their numbers.
    pub async fn acknowledge_all(&mut self) -> io::Result<Vec<u64>> {
        let mut numbers = Vec::new();
        while let Ok(result) = timeout(Duration::from_secs(3), self.read_message()).await {
            let message = result?;
            self.acknowledge(&message).await?;
            numbers.push(message.number);
        }
        Ok(numbers)
    }

    async fn read(&mut self) -> io::Result<Packet> {
        loop {
            match Packet::read(&mut self.input, MAX_PACKET_BYTES) {
                Err(InsufficientBytes(_)) => self.input.reserve(MAX_PACKET_BYTES),
                result => return result.map_err(io::Error::other),
            }
            if self.stream.read_buf(&mut self.input).await? == 0 {
                return Err(io::ErrorKind::UnexpectedEof.into());
            }
        }
    }

    async fn write(&mut self, packet: Packet) -> io::Result<()> {
        let mut output = BytesMut::new();
        packet.write(&mut output, MAX_PACKET_BYTES).map_err(io::Error::other)?;
        self.stream.write_all(&output).await
    }
}
