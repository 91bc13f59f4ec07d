//! JSON over HTTP/1.1, on hyper.

use std::time::Duration;

use http_body_util::{BodyExt as _, Full};
use hyper::body::{Bytes, Incoming};
use hyper::client::conn::http1::{SendRequest, handshake};
use hyper::server::conn::http1::Builder;
use hyper::service::service_fn;
use hyper::{Request, Response};
use hyper_util::rt::TokioIo;
use serde::Serialize;
use serde::de::DeserializeOwned;
use tokio::net::{TcpListener, TcpStream};
use tokio::task::{AbortHandle, spawn_local};

pub type Result<T> = std::result::Result<T, Box<dyn std::error::Error + Send + Sync>>;

const PORT: u16 = 80;

/// Answers requests until the listener fails.
pub async fn serve<Q, A>(answer: impl AsyncFn(Q) -> A + Clone + 'static) -> std::io::Result<()>
where
    Q: DeserializeOwned + 'static,
    A: Serialize + 'static,
{
    let listener = TcpListener::bind(("0.0.0.0", PORT)).await?;
    loop {
        let (stream, _) = listener.accept().await?;
        let answer = answer.clone();
        let service = service_fn(move |request| respond(request, answer.clone()));
        spawn_local(Builder::new().serve_connection(TokioIo::new(stream), service));
    }
}

async fn respond<Q: DeserializeOwned, A: Serialize>(
    request: Request<Incoming>,
    answer: impl AsyncFn(Q) -> A,
) -> Result<Response<Full<Bytes>>> {
    let question = serde_json::from_slice(&request.collect().await?.to_bytes())?;
    Ok(Response::new(Full::from(serde_json::to_vec(&answer(question).await)?)))
}

/// A client that keeps its connection until a call fails.
pub struct Peer {
    name: String,
    connection: Option<Connection>,
}

struct Connection {
    sender: SendRequest<Full<Bytes>>,
    task: AbortHandle,
}

impl Drop for Connection {
    fn drop(&mut self) {
        self.task.abort();
    }
}

impl Peer {
    pub fn new(index: usize) -> Peer {
        Peer { name: format!("raft{index}"), connection: None }
    }

    pub async fn call<A: DeserializeOwned>(
        &mut self,
        question: &impl Serialize,
        limit: Duration,
    ) -> Result<A> {
        tokio::time::timeout(limit, self.exchange(question)).await?
    }

    async fn exchange<A: DeserializeOwned>(&mut self, question: &impl Serialize) -> Result<A> {
        let mut connection = match self.connection.take() {
            Some(connection) if !connection.sender.is_closed() => connection,
            Some(_) | None => self.connect().await?,
        };

        let request = Request::post("/").body(Full::from(serde_json::to_vec(question)?))?;
        connection.sender.ready().await?;
        let body = connection.sender.send_request(request).await?.collect().await?.to_bytes();
        self.connection = Some(connection);
        Ok(serde_json::from_slice(&body)?)
    }

    async fn connect(&self) -> Result<Connection> {
        let stream = TcpStream::connect((self.name.as_str(), PORT)).await?;
        let (sender, driver) = handshake(TokioIo::new(stream)).await?;
        Ok(Connection { sender, task: spawn_local(driver).abort_handle() })
    }
}
