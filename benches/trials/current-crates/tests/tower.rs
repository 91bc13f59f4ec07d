//! tower's `Reconnect` connects again after its service has failed, and returns a failure to connect from the
//! next call, after which it stays usable. `Buffer` returns each result to the caller of that request, and
//! `Timeout` ends a response that takes too long. So a stack of the three works again after any outage.

use std::io;
use std::task::{Context, Poll};
use std::time::Duration;

use futures_util::future::{BoxFuture, FutureExt};
use rumormill_hosts::{Budget, Fault, NetworkFault, OrUnknown, Result, Step, Test};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::{mpsc, oneshot};
use tokio::time::timeout;
use tower::buffer::Buffer;
use tower::reconnect::Reconnect;
use tower::timeout::Timeout;
use tower::{BoxError, Service, ServiceExt, service_fn};

const TIMEOUT: Duration = Duration::from_secs(1);

/// A connection to the echo server, which is no longer ready once its socket has failed or fallen silent.
struct Connection {
    requests: mpsc::UnboundedSender<(u64, oneshot::Sender<u64>)>,
}

impl Connection {
    async fn open(address: &str) -> io::Result<Connection> {
        let mut stream = timeout(TIMEOUT, TcpStream::connect(address)).await??;
        let (requests, mut queue) = mpsc::unbounded_channel::<(u64, oneshot::Sender<u64>)>();
        tokio::spawn(async move {
            while let Some((id, caller)) = queue.recv().await {
                stream.write_u64(id).await?;
                let reply = timeout(2 * TIMEOUT, stream.read_u64()).await??;
                caller.send(reply).ok();
            }
            io::Result::Ok(())
        });
        Ok(Connection { requests })
    }
}

impl Service<u64> for Connection {
    type Response = u64;
    type Error = BoxError;
    type Future = BoxFuture<'static, Result<u64, BoxError>>;

    fn poll_ready(&mut self, _: &mut Context<'_>) -> Poll<Result<(), BoxError>> {
        Poll::Ready(if self.requests.is_closed() { Err("the connection is closed".into()) } else { Ok(()) })
    }

    fn call(&mut self, id: u64) -> Self::Future {
        let (caller, reply) = oneshot::channel();
        self.requests.send((id, caller)).ok();
        async { Ok(reply.await?) }.boxed()
    }
}

async fn echo(stack: &mut impl Service<u64, Response = u64, Error = BoxError>, step: &Step) -> Result {
    // An error of `ready` would mean that the stack has failed for good.
    let reply = stack.ready().await?.call(step.id()).await.or_unknown()?;
    assert_eq!(reply, step.id());
    Ok(())
}

#[test]
fn the_stack_recovers() {
    Test::new("tower-stack", |sim| {
        sim.with_faults([NetworkFault::SilentDrop]);
        sim.host::<()>("echo", async || {
            let listener = TcpListener::bind("0.0.0.0:7").await?;
            loop {
                let (mut stream, _) = listener.accept().await?;
                tokio::spawn(async move {
                    let (mut reader, mut writer) = stream.split();
                    tokio::io::copy(&mut reader, &mut writer).await
                });
            }
        })
        .with_faults([Fault::Kill, Fault::Crash]);

        sim.clients("app", 1, async |_| {
            let connector = service_fn(|()| Connection::open("echo:7").boxed());
            Ok(Buffer::new(Timeout::new(Reconnect::new(connector, ()), TIMEOUT), 2))
        })
        .concurrent()
        .step("echo", async |stack, step| echo(stack, step).await)
        .step("cancel", async |stack, step| {
            let patience = Duration::from_millis(step.random_below(10));
            timeout(patience, echo(stack, step)).await.unwrap_or(Ok(()))
        });
    })
    .assert_pass_within(Budget::Seconds(15));
}
