//! A presence service over TCP. A user is online while they have a connection that has logged in.
//! A request is `operation: u8, user: u16`. Its reply is one byte of flags.

use std::sync::{Arc, Mutex};
use std::{collections::HashMap, io, time::Duration};

use rumormill_hosts::{Budget, OrUnknown, Test};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpListener, TcpStream};
use tokio::time::timeout;

use crate::Variant;

const LOGIN: u8 = 1;
const QUERY: u8 = 2;
const ACCEPTED: u8 = 0b01;
const ONLINE: u8 = 0b10;
const TIMEOUT: Duration = Duration::from_millis(500);

/// The number of connections of each user.
type Sessions = Arc<Mutex<HashMap<u16, usize>>>;

async fn serve(variant: Variant) -> io::Result<()> {
    let listener = TcpListener::bind("0.0.0.0:7400").await?;
    let sessions = Sessions::default();
    loop {
        let (stream, peer) = listener.accept().await?;
        let sessions = sessions.clone();
        tokio::spawn(async move {
            if let Err(error) = run_session(stream, &sessions, variant).await {
                log::debug!("connection from {peer} ended: {error}");
            }
        });
    }
}

async fn run_session(mut stream: TcpStream, sessions: &Sessions, variant: Variant) -> io::Result<()> {
    let user = read_request(&mut stream, LOGIN).await?;
    *sessions.lock().unwrap().entry(user).or_default() += 1;
    log::info!("user {user} logged in");

    let result = answer_queries(&mut stream, sessions).await;

    sessions.lock().unwrap().entry(user).and_modify(|count| match variant {
        Variant::Correct => *count -= 1,
        Variant::Planted => *count = 0,
    });
    result
}

async fn answer_queries(stream: &mut TcpStream, sessions: &Sessions) -> io::Result<()> {
    stream.write_u8(ACCEPTED).await?;
    loop {
        let user = read_request(stream, QUERY).await?;
        let is_online = sessions.lock().unwrap().get(&user).is_some_and(|&count| count > 0);
        stream.write_u8(if is_online { ACCEPTED | ONLINE } else { ACCEPTED }).await?;
    }
}

async fn read_request(stream: &mut TcpStream, operation: u8) -> io::Result<u16> {
    if stream.read_u8().await? != operation {
        return Err(io::ErrorKind::InvalidData.into());
    }
    stream.read_u16().await
}

async fn call(stream: &mut TcpStream, operation: u8, user: u16) -> io::Result<u8> {
    stream.write_all(&[&[operation][..], &user.to_be_bytes()].concat()).await?;
    timeout(TIMEOUT, stream.read_u8()).await?
}

async fn log_in(user: u16) -> io::Result<(TcpStream, u16)> {
    let mut stream = timeout(TIMEOUT, TcpStream::connect("presence:7400")).await??;
    call(&mut stream, LOGIN, user).await?;
    Ok((stream, user))
}

fn check(name: &'static str, variant: Variant, budget: Budget) {
    Test::new(name, move |sim| {
        sim.host("presence", async move || Ok(serve(variant).await?));
        sim.clients("app", 2, async |index| log_in(700 + index as u16).await.or_unknown()).reconnect().step(
            "query",
            async |(stream, user), _| {
                let flags = call(stream, QUERY, *user).await.or_unknown()?;
                assert_eq!(flags, ACCEPTED | ONLINE, "unexpected status");
                Ok(())
            },
        );
    })
    .capture_logs()
    .assert_pass_within(budget);
}

#[test]
fn correct() {
    check("presence-correct", Variant::Correct, Budget::Seconds(4));
}

#[test]
fn planted() {
    check("presence", Variant::Planted, Budget::Seconds(15));
}
