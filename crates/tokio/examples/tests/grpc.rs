//! tonic's server and client over byte streams. A node answers a request after a health check of its peer.

use std::time::Duration;

use futures_util::{StreamExt as _, stream};
use hyper::header::{DATE, HeaderValue};
use hyper_util::rt::TokioIo;
use rumormill::workload::echo::{Echo, Request, Response};
use rumormill_tokio::ByteStream;
use rumormill_tokio::prelude::*;
use tokio::io::DuplexStream;
use tonic::body::Body;
use tonic::transport::{Channel, Endpoint, Server};
use tonic_health::pb::HealthCheckRequest;
use tonic_health::pb::health_client::HealthClient;
use tower::util::MapResponseLayer;

const PORT: u16 = 50_051;

struct Checker(HealthClient<Channel>);

impl AsyncNode for Checker {
    type Workload = Echo;
    type Config = ();
    type Message = ();
    type Durable = ();
    // h2 reads std's clock.
    const AMBIENT: Ambient = rumormill_ambient::VIRTUAL;
    const STREAM_TIMEOUT: Duration = rumormill_tokio::LINUX_TIMEOUTS;

    async fn start(host: Host<Self>) -> Self {
        let mut listener = host.listen(PORT).unwrap();
        let incoming = stream::poll_fn(move |cx| listener.poll_accept(cx).map(Some)).map(to_duplex);
        let (_, service) = tonic_health::server::health_reporter();
        let mut server = Server::builder().layer(MapResponseLayer::new(with_fixed_date));
        tokio::spawn(server.add_service(service).serve_with_incoming(incoming));

        let peer = host.peers().next().unwrap_or(host.me());
        let connector = tower::service_fn(move |_| {
            let stream = host.connect(peer, PORT);
            async { stream.await.map(TokioIo::new) }
        });
        Checker(HealthClient::new(
            Endpoint::from_static("http://peer").connect_with_connector_lazy(connector),
        ))
    }

    async fn on_request(&self, Request::Echo { echo }: Request) -> Result<Response, Rejection> {
        let mut client = self.0.clone();
        match tokio::time::timeout(Duration::from_secs(1), client.check(HealthCheckRequest::default())).await
        {
            Ok(Ok(_)) => Ok(Response::EchoOk { echo }),
            Ok(Err(status)) => reject(ErrorCode::TemporarilyUnavailable, status),
            Err(elapsed) => reject(ErrorCode::Timeout, elapsed),
        }
    }
}

/// Returns a stream with tonic's trait `Connected`, which its server needs.
fn to_duplex(mut stream: ByteStream) -> std::io::Result<DuplexStream> {
    let (mut ours, theirs) = tokio::io::duplex(4_096);
    tokio::spawn(async move { tokio::io::copy_bidirectional(&mut ours, &mut stream).await });
    Ok(theirs)
}

/// Keeps hyper from adding a date that it has cached in an earlier run.
fn with_fixed_date(mut response: hyper::Response<Body>) -> hyper::Response<Body> {
    response.headers_mut().insert(DATE, HeaderValue::from_static("Thu, 01 Jan 2026 00:00:00 GMT"));
    response
}

#[test]
fn tonic_serves_and_reconnects_after_faults() {
    let scenario = r#"{
        "name": "grpc", "nodes": 2, "protocol": { "checker": null }, "timeout": "2s",
        "network": { "latency": { "exponential": { "mean": "5ms" } } },
        "workload": { "echo": { "rate": 10.0, "time_limit": "10s" } },
        "nemesis": { "kinds": ["partition", "crash", "flaky"], "interval": "2s" }
    }"#;
    rumormill::run::assert_seeds_pass::<Async<Checker>>(scenario, 0..20);
}
