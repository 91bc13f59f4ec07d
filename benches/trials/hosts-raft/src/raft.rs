//! A register on Raft, with the timers that openraft has by default, and at most one planted bug.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::rc::Rc;
use std::time::Duration;

use serde::{Deserialize, Serialize};
use tokio::sync::{Notify, oneshot};
use tokio::task::spawn_local;
use tokio::time::{Instant, sleep_until, timeout};

use crate::http::{self, Peer};

pub const NODE_COUNT: usize = 3;

const HEARTBEAT_INTERVAL: Duration = Duration::from_millis(50);
const ELECTION_MILLIS: std::ops::Range<u64> = 150..300;
const CALL_TIMEOUT: Duration = Duration::from_millis(150);

#[derive(Clone, Copy, Debug, PartialEq, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Bug {
    None,
    /// A leader answers reads from its own state.
    LocalRead,
    /// A voter compares only the lengths of the logs.
    LongestLog,
    /// A leader answers the client that waits for an index, whichever entry is committed there.
    AnswerByIndex,
    /// A new leader keeps what it has known of its followers in an earlier term.
    OldProgress,
    /// A restart loses the last entry of the log.
    LazyLog,
}

#[derive(Clone, Copy, Serialize, Deserialize)]
pub enum Command {
    Write(u64),
    Read,
}

#[derive(Clone, Copy, Serialize, Deserialize)]
pub struct Entry {
    term: u64,
    command: Command,
}

#[derive(Serialize, Deserialize)]
pub enum Question {
    Client(Command),
    Vote { term: u64, candidate: usize, length: usize, last_term: u64 },
    Append { term: u64, start: usize, previous_term: u64, entries: Vec<Entry>, commit: usize },
}

#[derive(Serialize, Deserialize)]
pub enum Answer {
    Value(Option<u64>),
    /// The command has certainly had no effect.
    NotLeader,
    Peer {
        term: u64,
        agrees: bool,
    },
}

/// What survives a restart. Each change is durable at once.
#[derive(Default)]
pub struct Disk {
    term: u64,
    vote: Option<usize>,
    log: Vec<Entry>,
}

impl Disk {
    /// Returns the term of the last of the first `length` entries.
    fn term_before(&self, length: usize) -> u64 {
        length.checked_sub(1).map_or(0, |index| self.log[index].term)
    }
}

#[derive(Clone, Copy, PartialEq)]
enum Role {
    Follower,
    Candidate,
    Leader,
}

/// What a candidate or a leader knows of a node.
#[derive(Clone, Copy, Default)]
struct Progress {
    has_answered_vote: bool,
    next: usize,
    matched: usize,
}

struct State {
    me: usize,
    bug: Bug,
    disk: Rc<RefCell<Disk>>,
    role: Role,
    election_at: Instant,
    progress: [Progress; NODE_COUNT],
    commit: usize,
    value: Option<u64>,
    /// The clients by the index of their entry, each with its term.
    waiting: BTreeMap<usize, (u64, oneshot::Sender<Answer>)>,
    has_news: Rc<[Notify; NODE_COUNT]>,
}

impl State {
    fn postpone_election(&mut self) {
        self.election_at = Instant::now() + Duration::from_millis(rand::random_range(ELECTION_MILLIS));
    }

    fn wake_senders(&self) {
        self.has_news.iter().for_each(Notify::notify_one);
    }

    fn observe_term(&mut self, disk: &mut Disk, term: u64) {
        if term > disk.term {
            disk.term = term;
            disk.vote = None;
            self.role = Role::Follower;
        }
    }

    fn begin_election(&mut self) {
        let mut disk = self.disk.borrow_mut();
        disk.term += 1;
        disk.vote = Some(self.me);
        self.role = Role::Candidate;
        for progress in &mut self.progress {
            let matched = if self.bug == Bug::OldProgress { progress.matched } else { 0 };
            *progress = Progress { has_answered_vote: false, next: disk.log.len(), matched };
        }
        self.wake_senders();
    }

    fn commit_up_to(&mut self, disk: &Disk, length: usize) {
        for (index, entry) in disk.log.iter().enumerate().take(length).skip(self.commit) {
            if let Command::Write(value) = entry.command {
                self.value = Some(value);
            }
            if let Some((term, client)) = self.waiting.remove(&index) {
                let is_own = term == entry.term || self.bug == Bug::AnswerByIndex;
                _ = client.send(if is_own { Answer::Value(self.value) } else { Answer::NotLeader });
            }
            self.commit = index + 1;
        }
    }

    /// Handles a question, whose answer goes to `client` now or later.
    fn handle(&mut self, question: Question, client: oneshot::Sender<Answer>) {
        let disk = Rc::clone(&self.disk);
        let disk = &mut *disk.borrow_mut();
        let answer = match question {
            Question::Client(_) if self.role != Role::Leader => Answer::NotLeader,
            Question::Client(Command::Read) if self.bug == Bug::LocalRead => Answer::Value(self.value),
            Question::Client(command) => {
                // A client that this replaces must wait, since another node may still commit its entry.
                self.waiting.insert(disk.log.len(), (disk.term, client));
                disk.log.push(Entry { term: disk.term, command });
                return self.wake_senders();
            }
            Question::Vote { term, candidate, length, last_term } => {
                self.observe_term(disk, term);
                let is_current = match self.bug {
                    Bug::LongestLog => length >= disk.log.len(),
                    _ => (last_term, length) >= (disk.term_before(disk.log.len()), disk.log.len()),
                };
                let agrees =
                    term == disk.term && is_current && *disk.vote.get_or_insert(candidate) == candidate;
                if agrees {
                    self.postpone_election();
                }
                Answer::Peer { term: disk.term, agrees }
            }
            Question::Append { term, start, previous_term, entries, commit } => {
                self.observe_term(disk, term);
                if term == disk.term {
                    self.role = Role::Follower;
                    self.postpone_election();
                }
                let agrees =
                    term == disk.term && start <= disk.log.len() && disk.term_before(start) == previous_term;
                if agrees {
                    append(disk, start, &entries);
                    self.commit_up_to(disk, commit.min(start + entries.len()));
                }
                Answer::Peer { term: disk.term, agrees }
            }
        };
        _ = client.send(answer);
    }

    fn to_question(&self, peer: usize) -> Option<Question> {
        let disk = self.disk.borrow();
        let Progress { has_answered_vote, next, .. } = self.progress[peer];
        let length = disk.log.len();
        match self.role {
            Role::Candidate if !has_answered_vote => Some(Question::Vote {
                term: disk.term,
                candidate: self.me,
                length,
                last_term: disk.term_before(length),
            }),
            Role::Leader => Some(Question::Append {
                term: disk.term,
                start: next,
                previous_term: disk.term_before(next),
                entries: disk.log[next..].to_vec(),
                commit: self.commit,
            }),
            Role::Candidate | Role::Follower => None,
        }
    }

    fn take_answer(&mut self, peer: usize, question: Question, answer_term: u64, agrees: bool) {
        let disk = Rc::clone(&self.disk);
        let disk = &mut *disk.borrow_mut();
        self.observe_term(disk, answer_term);
        let progress = &mut self.progress[peer];
        match (question, self.role) {
            (Question::Vote { term, .. }, Role::Candidate) if term == disk.term => {
                progress.has_answered_vote = true;
                if agrees {
                    self.role = Role::Leader;
                    disk.log.push(Entry { term, command: Command::Read });
                    self.wake_senders();
                }
            }
            (Question::Append { term, start, entries, .. }, Role::Leader) if term == disk.term => {
                if agrees {
                    progress.next = start + entries.len();
                    progress.matched = progress.next;
                } else {
                    progress.next = start / 2;
                    self.has_news[peer].notify_one();
                }

                // With the leader, one follower is a majority.
                let length = self.progress.iter().map(|it| it.matched).max().unwrap_or(0).min(disk.log.len());
                if disk.term_before(length) == term {
                    self.commit_up_to(disk, length);
                }
            }
            _ => {}
        }
    }
}

fn append(disk: &mut Disk, start: usize, entries: &[Entry]) {
    for (index, entry) in (start..).zip(entries) {
        if disk.log.get(index).is_none_or(|old| old.term != entry.term) {
            disk.log.truncate(index);
            disk.log.push(*entry);
        }
    }
}

/// Runs a node forever.
pub async fn run(me: usize, bug: Bug, disk: Rc<RefCell<Disk>>) -> std::io::Result<()> {
    if bug == Bug::LazyLog {
        disk.borrow_mut().log.pop();
    }
    let state = Rc::new(RefCell::new(State {
        me,
        bug,
        disk,
        role: Role::Follower,
        election_at: Instant::now(),
        progress: Default::default(),
        commit: 0,
        value: None,
        waiting: BTreeMap::new(),
        has_news: Rc::default(),
    }));

    spawn_local(hold_elections(Rc::clone(&state)));
    for peer in (0..NODE_COUNT).filter(|peer| *peer != me) {
        spawn_local(send_to(peer, Rc::clone(&state)));
    }
    http::serve(async move |question| {
        let (client, answer) = oneshot::channel();
        state.borrow_mut().handle(question, client);
        match answer.await {
            Ok(answer) => answer,
            Err(_) => std::future::pending().await,
        }
    })
    .await
}

async fn hold_elections(state: Rc<RefCell<State>>) {
    loop {
        state.borrow_mut().postpone_election();
        let find_election_time = || state.borrow().election_at;
        while find_election_time() > Instant::now() {
            sleep_until(find_election_time()).await;
        }

        let mut state = state.borrow_mut();
        if state.role != Role::Leader {
            state.begin_election();
        }
    }
}

async fn send_to(index: usize, state: Rc<RefCell<State>>) {
    let mut peer = Peer::new(index);
    let has_news = Rc::clone(&state.borrow().has_news);
    loop {
        let question = state.borrow().to_question(index);
        let Some(question) = question else {
            has_news[index].notified().await;
            continue;
        };

        if let Ok(Answer::Peer { term, agrees }) = peer.call(&question, CALL_TIMEOUT).await {
            state.borrow_mut().take_answer(index, question, term, agrees);
        }
        _ = timeout(HEARTBEAT_INTERVAL, has_news[index].notified()).await;
    }
}
