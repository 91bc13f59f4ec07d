//! A presence server for chat rooms. The bug: it removes an emptied room that a member has joined since.

use std::collections::{BTreeSet, HashMap};
use std::io;
use std::sync::Arc;
use std::time::Duration;

use rumormill_hosts::{Budget, OrUnknown, Test};
use tokio::io::{AsyncBufReadExt, AsyncWriteExt, BufReader};
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::Mutex;
use tokio::time::timeout;

const IDLE_TIMEOUT: Duration = Duration::from_secs(30);

#[derive(Clone, Copy, PartialEq)]
enum Cleanup {
    Rechecked,
    Unchecked,
}

type Room = Arc<Mutex<BTreeSet<String>>>;

/// The rooms by name. A task that holds both locks takes that of the registry first.
struct Registry {
    rooms: Mutex<HashMap<String, Room>>,
    cleanup: Cleanup,
}

impl Registry {
    async fn join(&self, name: &str, member: &str) -> Room {
        let mut rooms = self.rooms.lock().await;
        let room = rooms.entry(name.to_owned()).or_default().clone();
        room.lock().await.insert(member.to_owned());
        room
    }

    async fn leave(&self, name: &str, room: &Room, member: &str) {
        let mut members = room.lock().await;
        members.remove(member);
        if !members.is_empty() {
            return;
        }
        drop(members);

        let mut rooms = self.rooms.lock().await;
        let Some(current) = rooms.get(name).cloned() else { return };
        if self.cleanup == Cleanup::Unchecked || current.lock().await.is_empty() {
            rooms.remove(name);
        }
    }

    async fn list_members(&self, name: &str) -> String {
        let room = self.rooms.lock().await.get(name).cloned().unwrap_or_default();
        room.lock().await.iter().cloned().collect::<Vec<_>>().join(" ")
    }
}

async fn read_line(stream: &mut BufReader<TcpStream>) -> io::Result<String> {
    let mut line = String::new();
    stream.read_line(&mut line).await?;
    line.strip_suffix('\n').map(str::to_owned).ok_or_else(|| io::ErrorKind::UnexpectedEof.into())
}

async fn answer_queries(stream: &mut BufReader<TcpStream>, registry: &Registry) -> io::Result<()> {
    stream.write_all(b"JOINED\n").await?;
    loop {
        let name = timeout(IDLE_TIMEOUT, read_line(stream)).await??;
        let members = registry.list_members(&name).await;
        stream.write_all(format!("{members}\n").as_bytes()).await?;
    }
}

/// Reads `ROOM MEMBER`, and keeps the member in that room until the connection ends.
async fn serve_member(mut stream: BufReader<TcpStream>, registry: Arc<Registry>) -> io::Result<()> {
    let greeting = read_line(&mut stream).await?;
    let (name, member) = greeting.split_once(' ').ok_or(io::ErrorKind::InvalidData)?;

    let room = registry.join(name, member).await;
    let result = answer_queries(&mut stream, &registry).await;
    registry.leave(name, &room, member).await;
    result
}

async fn serve(cleanup: Cleanup) -> io::Result<()> {
    let listener = TcpListener::bind("0.0.0.0:6000").await?;
    let registry = Arc::new(Registry { rooms: Mutex::default(), cleanup });
    loop {
        let stream = BufReader::new(listener.accept().await?.0);
        tokio::spawn(serve_member(stream, registry.clone()));
    }
}

/// Joins the lobby, and returns its members.
async fn visit_lobby(member: &str) -> io::Result<String> {
    let mut stream = BufReader::new(TcpStream::connect("chat:6000").await?);
    stream.write_all(format!("lobby {member}\n").as_bytes()).await?;
    read_line(&mut stream).await?;

    stream.write_all(b"lobby\n").await?;
    read_line(&mut stream).await
}

/// Checks that a room lists a member for as long as that member is connected.
fn check(name: &'static str, cleanup: Cleanup) {
    Test::new(name, move |sim| {
        sim.host("chat", async move || Ok(serve(cleanup).await?));
        sim.clients("app", 3, async |_| Ok(())).timeout(Duration::from_secs(5)).step(
            "visit",
            async |_, step| {
                let member = step.id().to_string();
                let members = visit_lobby(&member).await.or_unknown()?;
                assert!(members.split(' ').any(|other| other == member), "{member} is not in [{members}]");
                Ok(())
            },
        );
    })
    .assert_pass_within(Budget::Seconds(10));
}

#[test]
fn correct() {
    check("rooms-correct", Cleanup::Rechecked);
}

#[test]
fn planted() {
    check("rooms-planted", Cleanup::Unchecked);
}
