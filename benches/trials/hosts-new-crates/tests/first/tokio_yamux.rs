//! Multiplexed uploads to a server with two slots. Planted: a failed upload keeps its slot.

use std::{io, sync::Arc};

use futures::StreamExt;
use rumormill_hosts::{Fault, NetworkFault, OrUnknown, Test};
use tokio::{
    io::{AsyncReadExt, AsyncWriteExt},
    net::TcpStream,
    sync::Semaphore,
    time::timeout,
};
use tokio_yamux::{Config, Control, Session, StreamHandle};

use crate::{SECOND, Variant, budget, listen};

const GO_AHEAD: u8 = 1;

async fn receive(mut stream: StreamHandle, slots: Arc<Semaphore>, variant: Variant) -> io::Result<()> {
    slots.acquire().await.unwrap().forget();
    let result = timeout(2 * SECOND, async {
        stream.write_u8(GO_AHEAD).await?;
        stream.read_u64().await
    })
    .await;
    if variant == Variant::Right || matches!(result, Ok(Ok(_))) {
        slots.add_permits(1);
    }
    stream.write_u64(result??).await?;
    stream.shutdown().await
}

async fn serve(socket: TcpStream, slots: Arc<Semaphore>, variant: Variant) {
    let mut session = Session::new_server(socket, Config::default());
    while let Some(Ok(stream)) = session.next().await {
        tokio::spawn(receive(stream, slots.clone(), variant));
    }
}

async fn connect() -> io::Result<Control> {
    let socket = TcpStream::connect("store:4000").await?;
    let mut session = Session::new_client(socket, Config::default());
    let control = session.control();
    tokio::spawn(async move { while let Some(Ok(_)) = session.next().await {} });
    Ok(control)
}

async fn upload(control: &mut Control, data: u64) -> io::Result<u64> {
    let mut stream = control.open_stream().await.map_err(io::Error::other)?;
    assert_eq!(stream.read_u8().await?, GO_AHEAD);
    stream.write_u64(data).await?;
    stream.read_u64().await
}

fn test(name: &'static str, variant: Variant) {
    Test::new(name, move |sim| {
        sim.with_faults([NetworkFault::SilentDrop]);
        sim.host("store", async move || {
            let slots = Arc::new(Semaphore::new(2));
            Ok(listen(4000, |socket| serve(socket, slots.clone(), variant)).await?)
        })
        .with_faults([Fault::Kill, Fault::Crash]);
        sim.clients("app", 2, async |_| connect().await.or_unknown())
            .with_faults([Fault::Kill, Fault::Crash])
            .concurrent()
            .reconnect()
            .timeout(10 * SECOND)
            .step("upload", async |control, step| {
                assert_eq!(upload(control, step.id()).await.or_unknown()?, step.id());
                Ok(())
            });
    })
    .assert_pass_within(budget());
}

#[test]
fn right() {
    test("tokio-yamux-right", Variant::Right);
}

#[test]
fn planted() {
    test("tokio-yamux-planted", Variant::Planted);
}
