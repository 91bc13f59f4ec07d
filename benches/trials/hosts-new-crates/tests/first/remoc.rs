//! Remote calls that rely on remoc's heartbeat. Planted: the configuration turns it off.

use std::{error::Error, sync::Arc};

use remoc::{Cfg, Connect, prelude::*, rtc::CallError};
use rumormill_hosts::{Fault, NetworkFault, OrUnknown, Result, Test};
use tokio::{
    net::TcpStream,
    time::{sleep, timeout},
};

use crate::{SECOND, Variant, budget, listen};

#[rtc::remote]
pub trait Render {
    async fn render(&self, page: u64) -> std::result::Result<String, CallError>;
}

struct Renderer;

impl Render for Renderer {
    async fn render(&self, page: u64) -> std::result::Result<String, CallError> {
        sleep(SECOND / 20).await;
        Ok(format!("page {page}"))
    }
}

fn config(variant: Variant) -> Cfg {
    Cfg { connection_timeout: (variant == Variant::Right).then_some(20 * SECOND), ..Cfg::default() }
}

async fn serve(socket: TcpStream, variant: Variant) -> std::result::Result<(), Box<dyn Error + Send + Sync>> {
    let (reader, writer) = socket.into_split();
    let (server, client) = RenderServerShared::<_, remoc::codec::Default>::new(Arc::new(Renderer));
    Connect::io(config(variant), reader, writer).provide(client).await?;
    Ok(server.serve().await.map_err(|error| error.to_string())?)
}

async fn connect(variant: Variant) -> Result<RenderClient> {
    timeout(5 * SECOND, async {
        let (reader, writer) = TcpStream::connect("server:9000").await?.into_split();
        Ok(Connect::io(config(variant), reader, writer).consume().await?)
    })
    .await?
}

fn test(name: &'static str, variant: Variant) {
    Test::new(name, move |sim| {
        sim.with_faults([NetworkFault::SilentDrop]);
        sim.host("server", async move || Ok(listen(9000, |socket| serve(socket, variant)).await?))
            .with_faults([Fault::Kill, Fault::Crash]);
        sim.clients("app", 2, async move |_| connect(variant).await.or_unknown()).reconnect().step(
            "render",
            async |client, step| {
                let page = client.render(step.id()).await.or_unknown()?;
                assert_eq!(page, format!("page {}", step.id()));
                Ok(())
            },
        );
    })
    .assert_pass_within(budget());
}

#[test]
fn right() {
    test("remoc-right", Variant::Right);
}

#[test]
fn planted() {
    test("remoc-planted", Variant::Planted);
}
