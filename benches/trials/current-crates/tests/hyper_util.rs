//! The pooled client of hyper-util gives each request its own, complete response or an error, also after
//! other requests were cancelled. It replaces broken connections, and retries only requests that it has not
//! begun to write, so the server sees none twice. With the keep-alive of HTTP/2, it closes a connection whose
//! pings are not answered.

use std::time::Duration;

use bytes::Bytes;
use http_body_util::{BodyExt, Full};
use hyper::body::Incoming;
use hyper::server::conn::{http1, http2};
use hyper::service::service_fn;
use hyper::{Request, Response};
use hyper_util::client::legacy::Builder;
use hyper_util::client::legacy::connect::HttpConnector;
use hyper_util::rt::{TokioExecutor, TokioIo, TokioTimer};
use rumormill_hosts::{
    Budget, Channel, Fault, NetworkFault, OrUnknown, Promise, Result, Role, Sim, Step, Test,
};
use tokio::net::TcpListener;
use tokio::time::timeout;

type Client = hyper_util::client::legacy::Client<HttpConnector, Full<Bytes>>;

/// Returns the body of the request, whose path is its id.
async fn echo(request: Request<Incoming>, requests: Channel) -> hyper::Result<Response<Full<Bytes>>> {
    requests.record_receipt(request.uri().path()[1..].parse().unwrap());
    let body = request.into_body().collect().await?.to_bytes();
    Ok(Response::new(Full::new(body)))
}

fn build_connector() -> HttpConnector {
    let mut connector = HttpConnector::new();
    connector.set_connect_timeout(Some(Duration::from_secs(2)));
    connector
}

async fn post(client: &Client, step: &Step, requests: Channel) -> Result {
    let id = step.id();
    let repeats = [1, 1, 500, 10_000][step.random_below(4) as usize];
    let body = Bytes::from(id.to_be_bytes().repeat(repeats));
    let request = Request::post(format!("http://web/{id}")).body(Full::new(body.clone()))?;

    requests.record_send(id);
    let response = client.request(request).await.or_unknown()?;
    let echoed = response.into_body().collect().await.or_unknown()?.to_bytes();
    assert!(echoed == body, "request {id} has got another body, of {} bytes", echoed.len());
    Ok(())
}

async fn cancel(client: &Client, step: &Step, requests: Channel) -> Result {
    let patience = Duration::from_millis(step.random_below(20));
    timeout(patience, post(client, step, requests)).await.unwrap_or(Ok(()))
}

#[test]
fn http1_responses_belong_to_their_requests() {
    Test::new("hyper-util-http1", |sim| {
        // HTTP/1 has no heartbeat.
        sim.without_faults([NetworkFault::LostReset]);
        let requests = sim.channel("requests", [Promise::AtMostOnce]);

        sim.host::<()>("web", async move || {
            let listener = TcpListener::bind("0.0.0.0:80").await?;
            loop {
                let (stream, _) = listener.accept().await?;
                let service = service_fn(move |request| echo(request, requests));
                tokio::spawn(http1::Builder::new().serve_connection(TokioIo::new(stream), service));
            }
        })
        .with_faults([Fault::Kill]);

        sim.clients("app", 1, async |_| {
            Ok(Builder::new(TokioExecutor::new())
                .pool_timer(TokioTimer::new())
                .pool_idle_timeout(Duration::from_secs(5))
                .pool_max_idle_per_host(2)
                .build(build_connector()))
        })
        .concurrent()
        .step("post", async move |client, step| post(client, step, requests).await)
        .step("cancel", async move |client, step| cancel(client, step, requests).await);
    })
    .assert_pass_within(Budget::Seconds(15));
}

fn add_http2_hosts(sim: &mut Sim, requests: Channel) -> Role<'_, Client> {
    sim.with_faults([NetworkFault::SilentDrop]);
    sim.host::<()>("web", async move || {
        let listener = TcpListener::bind("0.0.0.0:80").await?;
        let builder = http2::Builder::new(TokioExecutor::new());
        loop {
            let (stream, _) = listener.accept().await?;
            let service = service_fn(move |request| echo(request, requests));
            tokio::spawn(builder.serve_connection(TokioIo::new(stream), service));
        }
    })
    .with_faults([Fault::Kill, Fault::Crash]);

    sim.clients("app", 1, async |_| {
        Ok(Builder::new(TokioExecutor::new())
            .timer(TokioTimer::new())
            .http2_only(true)
            .http2_keep_alive_interval(Duration::from_secs(5))
            .http2_keep_alive_timeout(Duration::from_secs(2))
            .build(build_connector()))
    })
    .concurrent()
    .step("post", async move |client, step| post(client, step, requests).await)
}

#[test]
fn http2_replaces_silent_connections() {
    Test::new("hyper-util-http2", |sim| {
        let requests = sim.channel("requests", [Promise::AtMostOnce]);
        add_http2_hosts(sim, requests);
    })
    .assert_pass_within(Budget::Seconds(15));
}

/// If the request that opens the connection is cancelled, those that wait for this connection fail. They
/// have written nothing, but `retry_canceled_requests` does not retry them.
#[test]
fn defect_http2_cancellation_spares_other_requests() {
    Test::new("hyper-util-http2-cancellation", |sim| {
        let requests = sim.channel("requests", [Promise::AtMostOnce]);
        add_http2_hosts(sim, requests)
            .step("cancel", async move |client, step| cancel(client, step, requests).await);
    })
    .assert_pass_within(Budget::Seconds(15));
}
