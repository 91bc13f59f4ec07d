//! A register behind a pool. Planted: writes are retried like reads, so one may be applied twice.

use std::{
    io,
    sync::{Arc, Mutex},
};

use bb8::{ManageConnection, Pool};
use rumormill_hosts::{Fault, NetworkFault, OrUnknown, Test};
use tokio::{
    io::{AsyncReadExt, AsyncWriteExt},
    net::TcpStream,
    time::timeout,
};

use crate::{SECOND, Variant, budget, listen};

/// As a request, this only reads. As a reply, it says that the register is empty.
const NOTHING: u64 = u64::MAX;

async fn serve(mut socket: TcpStream, register: Arc<Mutex<u64>>) -> io::Result<()> {
    loop {
        let request = socket.read_u64().await?;
        if request != NOTHING {
            *register.lock().unwrap() = request;
        }
        let value = *register.lock().unwrap();
        socket.write_u64(value).await?;
    }
}

struct Connection {
    socket: TcpStream,
    in_flight: bool,
}

impl Connection {
    async fn call(&mut self, request: u64) -> io::Result<u64> {
        self.in_flight = true;
        self.socket.write_u64(request).await?;
        let reply = timeout(SECOND, self.socket.read_u64()).await??;
        self.in_flight = false;
        Ok(reply)
    }
}

struct Manager;

impl ManageConnection for Manager {
    type Connection = Connection;
    type Error = io::Error;

    async fn connect(&self) -> io::Result<Connection> {
        let socket = timeout(SECOND, TcpStream::connect("db:6000")).await??;
        Ok(Connection { socket, in_flight: false })
    }

    async fn is_valid(&self, connection: &mut Connection) -> io::Result<()> {
        connection.call(NOTHING).await.map(drop)
    }

    fn has_broken(&self, connection: &mut Connection) -> bool {
        connection.in_flight
    }
}

async fn call(pool: &Pool<Manager>, request: u64, retry: bool) -> io::Result<u64> {
    let attempt = async || pool.get().await.map_err(io::Error::other)?.call(request).await;
    match attempt().await {
        Err(_) if retry => attempt().await,
        result => result,
    }
}

fn test(name: &'static str, variant: Variant) {
    Test::new(name, move |sim| {
        sim.with_faults([NetworkFault::SilentDrop]);
        sim.host("db", async || {
            let register = Arc::new(Mutex::new(NOTHING));
            Ok(listen(6000, |socket| serve(socket, register.clone())).await?)
        });
        sim.clients("app", 2, async |_| Ok(Pool::builder().max_size(2).build(Manager).await?))
            .with_faults([Fault::Kill, Fault::Crash])
            .concurrent()
            .step("set", async move |pool, step| {
                let value = step.register("k").begin_write();
                call(pool, value, variant == Variant::Planted).await.or_unknown()?;
                Ok(())
            })
            .step("get", async |pool, step| {
                let value = call(pool, NOTHING, true).await.or_unknown()?;
                step.register("k").record_read((value != NOTHING).then_some(value));
                Ok(())
            });
    })
    .assert_pass_within(budget());
}

#[test]
fn right() {
    test("bb8-right", Variant::Right);
}

#[test]
fn planted() {
    test("bb8-planted", Variant::Planted);
}
