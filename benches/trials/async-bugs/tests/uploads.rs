//! Uploads over one connection of h2, on simulated hosts.

use std::future::poll_fn;

use bytes::Bytes;
use h2::RecvStream;
use h2::client::SendRequest;
use h2::server::SendResponse;
use rumormill_hosts::{Budget, NetworkFault, OrUnknown as _, Result, Test};
use tokio::net::{TcpListener, TcpStream};

/// The default of hyper. h2 has no limit of its own.
const MAX_STREAMS: u32 = 200;

async fn serve(stream: TcpStream) -> Result {
    let mut connection =
        h2::server::Builder::new().max_concurrent_streams(MAX_STREAMS).handshake(stream).await?;
    while let Some(accepted) = connection.accept().await {
        let (request, respond) = accepted?;
        tokio::spawn(receive(request.into_body(), respond));
    }
    Ok(())
}

async fn receive(mut body: RecvStream, mut respond: SendResponse<Bytes>) -> Result {
    while let Some(chunk) = body.data().await {
        body.flow_control().release_capacity(chunk?.len())?;
    }
    respond.send_response(http::Response::new(()), true)?;
    Ok(())
}

async fn connect() -> Result<SendRequest<Bytes>> {
    let stream = TcpStream::connect("web:80").await?;
    let (client, connection) = h2::client::handshake(stream).await?;
    tokio::spawn(connection);
    Ok(client)
}

async fn upload(client: SendRequest<Bytes>, size: usize) -> Result {
    let request = http::Request::post("http://web/").body(())?;
    let (response, mut body) = client.ready().await?.send_request(request, size == 0)?;
    let mut rest = Bytes::from(vec![0; size]);
    while !rest.is_empty() {
        body.reserve_capacity(rest.len());
        while body.capacity() == 0 {
            poll_fn(|cx| body.poll_capacity(cx)).await.ok_or("the stream is closed")??;
        }
        let chunk = rest.split_to(body.capacity().min(rest.len()));
        body.send_data(chunk, rest.is_empty())?;
    }
    response.await?;
    Ok(())
}

#[test]
fn every_upload_ends() {
    Test::new("uploads", |sim| {
        // Without pings, a client cannot notice a lost reset.
        sim.without_faults([NetworkFault::LostReset]);
        sim.host::<()>("web", async || {
            let listener = TcpListener::bind("0.0.0.0:80").await?;
            loop {
                tokio::spawn(serve(listener.accept().await?.0));
            }
        });
        sim.clients("app", 1, async |_| connect().await.or_unknown())
            .concurrent()
            .reconnect()
            .step("upload", async |client, step| {
                upload(client.clone(), step.random_size()).await.or_unknown()
            });
    })
    .assert_pass_within(Budget::Seconds(30));
}
