//! Downloads through a SOCKS5 proxy. Planted: the end of the stream counts as the end of the file.

use std::io;

use fast_socks5::{
    client::{Config, Socks5Stream},
    server::{DnsResolveHelper, Socks5ServerProtocol, run_tcp_proxy},
};
use rumormill_hosts::{Fault, NetworkFault, OrUnknown, Test};
use tokio::{
    io::{AsyncReadExt, AsyncWriteExt},
    net::TcpStream,
    time::{sleep, timeout},
};

use crate::{SECOND, Variant, budget, listen};

fn file(id: u64) -> Vec<u8> {
    format!("file {id};").repeat(10).into_bytes()
}

async fn origin(mut socket: TcpStream) -> io::Result<()> {
    let body = file(socket.read_u64().await?);
    socket.write_u64(body.len() as u64).await?;
    for chunk in body.chunks(32) {
        sleep(SECOND / 100).await;
        socket.write_all(chunk).await?;
    }
    Ok(())
}

async fn proxy(socket: TcpStream) -> fast_socks5::Result<()> {
    let accepted = Socks5ServerProtocol::accept_no_auth(socket).await?;
    let (protocol, _, target) = accepted.read_command().await?.resolve_dns().await?;
    run_tcp_proxy(protocol, &target, 2 * SECOND, true).await?;
    Ok(())
}

async fn download(id: u64, variant: Variant) -> io::Result<Vec<u8>> {
    timeout(5 * SECOND, async {
        let mut stream = Socks5Stream::connect("proxy:1080", "origin".into(), 80, Config::default())
            .await
            .map_err(io::Error::other)?;
        stream.write_u64(id).await?;
        let length = stream.read_u64().await?;
        let mut body = Vec::new();
        stream.take(length).read_to_end(&mut body).await?;
        if variant == Variant::Right && body.len() as u64 != length {
            return Err(io::ErrorKind::UnexpectedEof.into());
        }
        Ok(body)
    })
    .await?
}

fn test(name: &'static str, variant: Variant) {
    Test::new(name, move |sim| {
        sim.with_faults([NetworkFault::SilentDrop]);
        sim.host("origin", async || Ok(listen(80, origin).await?)).with_faults([Fault::Kill, Fault::Crash]);
        sim.host("proxy", async || Ok(listen(1080, proxy).await?)).with_faults([Fault::Kill, Fault::Crash]);
        sim.clients("app", 2, async |_| Ok(())).step("download", async move |_, step| {
            let body = download(step.id(), variant).await.or_unknown()?;
            assert!(body == file(step.id()), "the file is damaged");
            Ok(())
        });
    })
    .assert_pass_within(budget());
}

#[test]
fn right() {
    test("fast-socks5-right", Variant::Right);
}

#[test]
fn planted() {
    test("fast-socks5-planted", Variant::Planted);
}
