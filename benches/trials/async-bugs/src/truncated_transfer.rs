//! A registry on n0, with one connection for each request. A reader downloads a dump with one entry a line,
//! and looks its key up in that. Each reply ends with a trailer.
//!
//! The bug: a reader does not check the trailer, so it takes the end of the stream for the end of the dump.

use std::collections::BTreeMap;
use std::io;
use std::time::Duration;

use rumormill_node::workload::lin_kv::{LinKv, Request, Response};
use rumormill_tokio::{ByteStream, prelude::*};
use tokio::io::{AsyncBufReadExt, AsyncReadExt, AsyncWriteExt, BufReader};
use tokio::time::{sleep, timeout};

const SERVER: NodeId = NodeId(0);
const PORT: u16 = 7000;
const PATIENCE: Duration = Duration::from_secs(1);
const THROTTLE: Duration = Duration::from_millis(1);
const TRAILER: &str = "end\n";

pub struct Registry {
    host: Host<Registry>,
}

impl AsyncNode for Registry {
    const STREAM_TIMEOUT: Duration = crate::STREAM_TIMEOUT;

    type Workload = LinKv;
    type Config = crate::Config;
    type Message = ();
    type Durable = BTreeMap<String, Value>;

    async fn start(host: Host<Self>) -> Self {
        if host.me() == SERVER {
            let mut listener = host.listen(PORT).expect("the port is free");
            let host = host.clone();
            tokio::spawn(async move {
                loop {
                    let stream = listener.accept().await;
                    tokio::spawn(timeout(PATIENCE * 5, serve(host.clone(), stream)));
                }
            });
        }
        Registry { host }
    }

    async fn on_request(&self, request: Request) -> Result<Response, Rejection> {
        if matches!(request, Request::Cas { .. }) {
            return reject(ErrorCode::NotSupported, "the registry has no compare-and-set");
        }
        let Ok(Ok(mut entries)) = timeout(PATIENCE, fetch(&self.host, &request)).await else {
            return reject(ErrorCode::Timeout, "the server has not replied");
        };
        let Request::Read { key } = request else {
            return Ok(Response::WriteOk);
        };
        match entries.remove(&key.to_string()) {
            Some(value) => Ok(Response::ReadOk { value }),
            None => reject(ErrorCode::KeyDoesNotExist, "the dump lacks the key"),
        }
    }
}

async fn fetch(host: &Host<Registry>, request: &Request) -> io::Result<BTreeMap<String, Value>> {
    let mut stream = host.connect(SERVER, PORT).await?;
    let line = serde_json::to_string(request)? + "\n";
    stream.write_all(line.as_bytes()).await?;

    let mut reply = String::new();
    stream.read_to_string(&mut reply).await?;
    let dump = match reply.strip_suffix(TRAILER) {
        Some(dump) => dump,
        None if host.config().bug && matches!(request, Request::Read { .. }) => &reply,
        None => return Err(io::ErrorKind::UnexpectedEof.into()),
    };
    dump.lines().map(|line| Ok(serde_json::from_str::<(String, Value)>(line)?)).collect()
}

async fn serve(host: Host<Registry>, mut stream: ByteStream) -> io::Result<()> {
    let mut line = String::new();
    BufReader::new(&mut stream).read_line(&mut line).await?;
    let entries = if let Request::Write { key, value } = serde_json::from_str(&line)? {
        host.disk(|disk| disk.insert(key.to_string(), value));
        BTreeMap::new()
    } else {
        host.disk(|disk| disk.clone())
    };

    // A dump, too, must show nothing that a crash can undo.
    host.sync().await;
    for entry in entries {
        let line = serde_json::to_string(&entry)? + "\n";
        stream.write_all(line.as_bytes()).await?;
        sleep(THROTTLE).await;
    }
    stream.write_all(TRAILER.as_bytes()).await?;
    stream.shutdown().await
}
