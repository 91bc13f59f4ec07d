//! Begins two requests with hyper-util's client for HTTP/2, and cancels the first while it connects.
//! Exits with 1 if the second fails, although the server is healthy. The documentation of
//! `retry_canceled_requests` describes only idle connections, so it does not clearly cover this case.

use std::convert::Infallible;
use std::error::Error;
use std::io;
use std::process::ExitCode;

use bytes::Bytes;
use futures_util::FutureExt;
use http_body_util::Empty;
use hyper::server::conn::http2;
use hyper::service::service_fn;
use hyper::{Response, Uri};
use hyper_util::client::legacy::Client;
use hyper_util::rt::{TokioExecutor, TokioIo};
use tokio::net::TcpListener;

async fn serve(listener: TcpListener) -> io::Result<()> {
    let builder = http2::Builder::new(TokioExecutor::new());
    loop {
        let (stream, _) = listener.accept().await?;
        let service = service_fn(|_| async { Ok::<_, Infallible>(Response::new(Empty::<Bytes>::new())) });
        tokio::spawn(builder.serve_connection(TokioIo::new(stream), service));
    }
}

#[tokio::main(flavor = "current_thread")]
async fn main() -> ExitCode {
    reproduce_defect().await.expect("the setup works")
}

async fn reproduce_defect() -> Result<ExitCode, Box<dyn Error>> {
    let listener = TcpListener::bind("127.0.0.1:0").await?;
    let uri: Uri = format!("http://{}/", listener.local_addr()?).parse()?;
    tokio::spawn(serve(listener));

    let client = Client::builder(TokioExecutor::new()).http2_only(true).build_http::<Empty<Bytes>>();
    let mut first = client.get(uri.clone());
    let mut second = client.get(uri);
    assert!((&mut first).now_or_never().is_none());
    assert!((&mut second).now_or_never().is_none());
    drop(first);

    let outcome = second.await;
    println!("the second request has returned {outcome:?}");
    Ok(if outcome.is_err() { ExitCode::FAILURE } else { ExitCode::SUCCESS })
}
