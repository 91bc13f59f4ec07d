//! A primary and a backup among three servers on TCP, which a coordinator appoints.
//! Each server sends heartbeats to the coordinator, and forwards requests to the primary.

use std::cell::Cell;
use std::io;
use std::rc::Rc;
use std::time::Duration;

use rumormill_hosts::{OrUnknown as _, Result, Sim, address};
use serde::{Deserialize, Serialize};
use tokio::io::{AsyncBufReadExt as _, AsyncWriteExt as _, BufReader};
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::Mutex;
use tokio::task::spawn_local;
use tokio::time::{Instant, sleep, timeout};

const SERVERS: [&str; 3] = ["db0:80", "db1:80", "db2:80"];
const HEARTBEAT_INTERVAL: Duration = Duration::from_millis(100);
const MAX_SILENCE: Duration = Duration::from_millis(500);
const CALL_TIMEOUT: Duration = Duration::from_millis(200);

#[derive(Clone, Copy, PartialEq, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Bug {
    None,
    /// A primary answers reads without its backup.
    LocalRead,
    /// The coordinator promotes a backup that may not have the state yet.
    EarlyPromotion,
    /// A backup compares only the versions of two states, and not their views.
    IgnoredView,
}

#[derive(Clone, Copy, Default, Serialize, Deserialize)]
struct View {
    number: u64,
    primary: usize,
    backup: usize,
}

#[derive(Clone, Copy, Default, Serialize, Deserialize)]
struct State {
    view: u64,
    version: u64,
    value: Option<u64>,
}

/// The sender of a request. That of a server is not forwarded again.
#[derive(Clone, Copy, PartialEq, Serialize, Deserialize)]
enum Origin {
    Client,
    Server,
}

#[derive(Serialize, Deserialize)]
enum Message {
    /// `copied_view` is the last view in which the server, as its primary, has given the backup its state.
    Heartbeat {
        server: usize,
        copied_view: u64,
    },
    View(View),
    Request {
        written: Option<u64>,
        origin: Origin,
    },
    Copy(State),
    Done(Option<u64>),
    Refused,
}

async fn send(stream: &mut BufReader<TcpStream>, message: &Message) -> io::Result<()> {
    stream.write_all((serde_json::to_string(message)? + "\n").as_bytes()).await
}

async fn receive(stream: &mut BufReader<TcpStream>) -> io::Result<Message> {
    let mut line = String::new();
    stream.read_line(&mut line).await?;
    Ok(serde_json::from_str(&line)?)
}

/// A connection that is kept for as long as its calls succeed.
#[derive(Default)]
struct Link(Option<BufReader<TcpStream>>);

impl Link {
    async fn call(&mut self, peer: &str, message: Message, limit: Duration) -> io::Result<Message> {
        let call = async {
            let mut stream = match self.0.take() {
                Some(stream) => stream,
                None => BufReader::new(TcpStream::connect(address(peer)).await?),
            };
            send(&mut stream, &message).await?;
            let answer = receive(&mut stream).await?;
            self.0 = Some(stream);
            Ok(answer)
        };
        timeout(limit, call).await?
    }
}

async fn serve(answer: impl AsyncFn(Message) -> Message + 'static) -> Result {
    async fn talk(
        mut stream: BufReader<TcpStream>,
        answer: Rc<impl AsyncFn(Message) -> Message>,
    ) -> io::Result<()> {
        loop {
            let message = receive(&mut stream).await?;
            send(&mut stream, &answer(message).await).await?;
        }
    }

    let listener = TcpListener::bind("0.0.0.0:80").await?;
    let answer = Rc::new(answer);
    loop {
        spawn_local(talk(BufReader::new(listener.accept().await?.0), Rc::clone(&answer)));
    }
}

async fn coordinate(bug: Bug) -> Result {
    let view = Cell::new(View { number: 1, primary: 0, backup: 1 });
    let heard_at = [(); 3].map(|()| Cell::new(Instant::now()));
    let last_copied = Cell::new(0);
    serve(async move |message| {
        let Message::Heartbeat { server, copied_view } = message else { return Message::Refused };
        heard_at[server].set(Instant::now());
        last_copied.update(|last| last.max(copied_view));

        let View { number, primary, backup } = view.get();
        let spare =
            (0..SERVERS.len()).find(|other| ![primary, backup].contains(other)).expect("there are three");
        let is_alive = |server: usize| heard_at[server].get().elapsed() < MAX_SILENCE;
        let may_promote = last_copied.get() == number || bug == Bug::EarlyPromotion;
        if !is_alive(primary) && is_alive(backup) && may_promote {
            view.set(View { number: number + 1, primary: backup, backup: spare });
        } else if !is_alive(backup) && is_alive(spare) {
            view.set(View { number: number + 1, primary, backup: spare });
        }
        Message::View(view.get())
    })
    .await
}

struct Server {
    me: usize,
    bug: Bug,
    view: Cell<View>,
    state: Cell<State>,
    copied_view: Cell<u64>,
    /// A request holds this lock until its reply, so a server handles one at a time.
    links: Mutex<[Link; 3]>,
}

impl Server {
    async fn answer(&self, message: Message) -> Message {
        match message {
            Message::Request { written, origin } => self.execute(written, origin).await,
            Message::Copy(state) => {
                let own = self.state.get();
                if state.view < self.view.get().number.max(own.view) {
                    return Message::Refused;
                }
                if state.version >= own.version || (state.view > own.view && self.bug != Bug::IgnoredView) {
                    self.state.set(state);
                }
                Message::Done(None)
            }
            _ => Message::Refused,
        }
    }

    /// Forwards a request, or executes it as the primary. A read needs the backup, too, to confirm the view.
    async fn execute(&self, written: Option<u64>, origin: Origin) -> Message {
        let Ok(mut links) = timeout(CALL_TIMEOUT, self.links.lock()).await else { return Message::Refused };
        let View { number, primary, backup } = self.view.get();
        let own = self.state.get();
        if primary != self.me && origin == Origin::Client {
            let request = Message::Request { written, origin: Origin::Server };
            return links[primary]
                .call(SERVERS[primary], request, CALL_TIMEOUT)
                .await
                .unwrap_or(Message::Refused);
        }
        if primary != self.me || number == 0 || own.view > number {
            return Message::Refused;
        }
        if self.bug == Bug::LocalRead && written.is_none() && self.copied_view.get() == number {
            return Message::Done(own.value);
        }

        let version = own.version + u64::from(written.is_some());
        let state = State { view: number, version, value: written.or(own.value) };
        self.state.set(state);
        let Ok(Message::Done(_)) =
            links[backup].call(SERVERS[backup], Message::Copy(state), CALL_TIMEOUT).await
        else {
            return Message::Refused;
        };
        self.copied_view.set(number);
        Message::Done(state.value)
    }

    async fn send_heartbeats(self: Rc<Self>) {
        let mut link = Link::default();
        loop {
            let heartbeat = Message::Heartbeat { server: self.me, copied_view: self.copied_view.get() };
            if let Ok(Message::View(view)) = link.call("coordinator:80", heartbeat, CALL_TIMEOUT).await {
                self.view.set(view);
                if view.primary == self.me && self.copied_view.get() < view.number {
                    // A read gives the new backup the state.
                    self.execute(None, Origin::Server).await;
                }
            }
            sleep(HEARTBEAT_INTERVAL).await;
        }
    }
}

#[derive(Default)]
struct Client {
    server: usize,
    link: Link,
}

impl Client {
    async fn execute(&mut self, written: Option<u64>) -> Result<Option<u64>> {
        let request = Message::Request { written, origin: Origin::Client };
        if let Ok(Message::Done(value)) =
            self.link.call(SERVERS[self.server], request, 2 * CALL_TIMEOUT).await
        {
            return Ok(value);
        }
        *self = Client { server: (self.server + 1) % SERVERS.len(), link: Link::default() };
        Err("no answer").or_unknown()
    }
}

pub fn describe(sim: &mut Sim, bug: Bug) {
    sim.warmup(Duration::from_millis(500));
    sim.host("coordinator", async move || coordinate(bug).await);
    sim.hosts("db", SERVERS.len(), async move |me| {
        let server = Rc::new(Server {
            me,
            bug,
            view: Cell::default(),
            state: Cell::default(),
            copied_view: Cell::new(0),
            links: Mutex::default(),
        });
        spawn_local(Rc::clone(&server).send_heartbeats());
        serve(async move |message| server.answer(message).await).await
    });
    sim.clients("app", 2, async |server| Ok(Client { server, link: Link::default() }))
        .step("set", async |client, step| {
            client.execute(Some(step.register("k").begin_write())).await.map(drop)
        })
        .step("get", async |client, step| {
            step.register("k").record_read(client.execute(None).await?);
            Ok(())
        });
}
