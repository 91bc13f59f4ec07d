//! Finds the answers of seq-kv and lww-kv that lin-kv would not have given.
//!
//! Requests have the order in which their store has executed them. But answers carry no id, and may overtake
//! each other. So an answer gets a remark only if that holds whichever open request it belongs to, or if
//! concurrent reads have more such answers than lin-kv would have given.

use rumormill_engine::base::hash::IndexMap;
use rumormill_engine::base::id::NodeId;
use rumormill_engine::base::value::Value;
use rumormill_engine::node::ErrorCode;
use rumormill_engine::node::service::{Ask, Reply, Service, parse_request};
use rumormill_engine::node::wire::decode;

use super::Remark;
use crate::selection::events::exchanges::Header;
use crate::selection::timeline::{Entry, Event, Life, Note};

/// Maximum number of requests with which an answer is compared, and of possible values of a key.
const MAX_CANDIDATES: usize = 64;

/// An answer that deserves a remark. Events are given by their serial numbers.
#[derive(Clone, Copy)]
pub(crate) struct OddAnswer {
    pub remark: Remark,
    /// A request to which it may belong.
    pub(crate) question: u64,
    /// The last request before that which may have changed its key.
    pub(crate) last_write: Option<u64>,
}

/// What is known about a key.
#[derive(Clone, Default)]
struct Latest {
    /// The values that its latest write may have had. The list is empty if they are unknown.
    values: Vec<Value>,
    /// The serial number of the last request that may have changed it.
    write: Option<u64>,
}

impl Latest {
    /// Returns whether the key has never been written, or has exactly one possible value.
    fn is_known(&self) -> bool {
        self.write.is_none() || self.values.len() == 1
    }

    /// Returns whether lin-kv could answer a read so: with a possible value, or with none before any write.
    fn is_shown_by(&self, reply: &Reply) -> bool {
        match reply {
            Reply::ReadOk { value } => self.values.contains(value),
            _ => self.write.is_none(),
        }
    }
}

/// A request to a store.
struct Question {
    serial: u64,
    /// The index of the first question of its [`Burst`].
    burst: usize,
    service: Service,
    ask: Ask,
    /// The answers that may be its own, with the serial numbers of their events.
    answers: Vec<(u64, Reply)>,
    /// Whether its own answer is certainly among them.
    is_answered: bool,
}

/// The requests of one node to one store since it last had none open.
#[derive(Default)]
struct Burst {
    /// Indices into the list of all questions.
    questions: Vec<usize>,
    answer_count: usize,
}

/// Returns the odd answers among these events, by their serial numbers.
pub(crate) fn check_answers(entries: &[Entry]) -> IndexMap<u64, OddAnswer> {
    let questions = list_questions(entries);
    let mut keys: IndexMap<(Service, Value), Latest> = IndexMap::default();
    let mut answers: IndexMap<u64, Option<OddAnswer>> = IndexMap::default();
    let mut bursts: IndexMap<usize, Vec<(&Question, Latest)>> = IndexMap::default();
    for question in &questions {
        let (Ask::Read { key } | Ask::Write { key, .. } | Ask::Cas { key, .. }) = &question.ask else {
            continue;
        };

        // An answer may belong to several questions. It is odd only if it gets the same remark for each.
        let latest = keys.entry((question.service, key.clone())).or_default();
        for (serial, reply) in &question.answers {
            let remark = question.check(reply, &latest.values);
            let odd = remark.map(|remark| question.to_odd_answer(remark, latest));
            let common = answers.entry(*serial).or_insert(odd);
            if common.map(|answer| answer.remark) != remark {
                *common = None;
            }
        }

        bursts.entry(question.burst).or_default().push((question, latest.clone()));
        question.apply(latest);
    }

    let mut odd: IndexMap<_, _> =
        answers.into_iter().filter_map(|(serial, it)| Some((serial, it?))).collect();
    // Only if the events begin with the run, a key without a write is known to be missing.
    if entries.first().is_some_and(|entry| matches!(entry.event, Event::Life(_, Life::Starts))) {
        odd.extend(bursts.values().filter_map(|burst| match_reads(burst)).flatten());
    }
    odd
}

/// Returns the answers of concurrent reads that are left when each read has taken the one that lin-kv would
/// have given it. Equal answers are matched in their order. Returns `None` for any other burst, and if an
/// answer or the value of a key is unknown.
fn match_reads(burst: &[(&Question, Latest)]) -> Option<Vec<(u64, OddAnswer)>> {
    for (question, latest) in burst {
        let is_read = matches!(question.ask, Ask::Read { .. });
        if !is_read || question.answers.len() != burst.len() || !latest.is_known() {
            return None;
        }
    }

    // All reads of the burst have the same list of answers. A read first takes the one at its own position.
    let (first, _) = burst.first()?;
    let mut reads = Vec::new();
    let mut answers = Vec::new();
    for ((question, latest), (serial, reply)) in burst.iter().zip(&first.answers) {
        if !latest.is_shown_by(reply) {
            reads.push((question, latest));
            answers.push((*serial, reply));
        }
    }

    // Otherwise it takes any other one that shows the latest value of its key.
    let mut stale_reads = Vec::new();
    for (question, latest) in reads {
        match answers.iter().position(|(_, reply)| latest.is_shown_by(reply)) {
            Some(position) => _ = answers.remove(position),
            None => stale_reads.push(question.to_odd_answer(Remark::Stale(question.service), latest)),
        }
    }

    let serials = answers.into_iter().map(|(serial, _)| serial);
    Some(serials.zip(stale_reads).collect())
}

/// Returns the requests to seq-kv and lww-kv, each with the answers that may be its own.
fn list_questions(entries: &[Entry]) -> Vec<Question> {
    let mut questions = Vec::new();
    let mut bursts: IndexMap<(NodeId, Service), Burst> = IndexMap::default();
    for entry in entries {
        let Event::Note(node, note) = entry.event else { continue };
        let (Note::Asks(service) | Note::Told(service) | Note::MissesAnswer(service)) = note else {
            continue;
        };
        if !matches!(service, Service::SeqKv | Service::LwwKv) {
            continue;
        }

        let burst = bursts.entry((node, service)).or_default();
        if note == Note::Asks(service) {
            if let Some(ask) = parse_request(&entry.body).filter(|ask| service.answers(ask)) {
                burst.questions.push(questions.len());
                questions.push(Question {
                    serial: entry.serial,
                    burst: burst.questions[0],
                    service,
                    ask,
                    answers: Vec::new(),
                    is_answered: false,
                });
            }
        } else if burst.questions.is_empty() {
            // A request was open before the first event, so the answers until now may be matched wrongly.
            for question in &mut questions {
                question.answers.clear();
                question.is_answered = false;
            }
        } else {
            burst.add_answer(entry, &mut questions);
        }
    }
    questions
}

impl Burst {
    fn add_answer(&mut self, entry: &Entry, questions: &mut [Question]) {
        self.answer_count += 1;
        let is_over = self.answer_count == self.questions.len();
        if self.questions.len() <= MAX_CANDIDATES
            && let Some(header) = Header::parse(&entry.body)
            && let Ok(reply) = decode::<Reply>(&header.tag, &entry.body)
        {
            for index in &self.questions {
                let question = &mut questions[*index];
                question.is_answered = is_over;
                if can_answer(&reply, &question.ask) {
                    question.answers.push((entry.serial, reply.clone()));
                }
            }
        }

        if is_over {
            *self = Burst::default();
        }
    }
}

impl Question {
    fn to_odd_answer(&self, remark: Remark, latest: &Latest) -> OddAnswer {
        OddAnswer { remark, question: self.serial, last_write: latest.write }
    }

    /// Returns the remark on an answer, if the key has one of these values.
    fn check(&self, reply: &Reply, values: &[Value]) -> Option<Remark> {
        let is_fresh = match (&self.ask, reply) {
            (Ask::Cas { create: true, .. }, _) if is_missing_key(reply) && self.service == Service::LwwKv => {
                return Some(Remark::NotCreated);
            }
            _ if values.is_empty() => true,
            _ if is_missing_key(reply) => false,
            (_, Reply::ReadOk { value }) => values.contains(value),
            (Ask::Cas { from, .. }, Reply::CasOk) => values.contains(from),
            (Ask::Cas { from, .. }, Reply::Error { .. }) => values.iter().any(|value| value != from),
            _ => true,
        };
        if is_fresh { None } else { Some(Remark::Stale(self.service)) }
    }

    /// Updates what is known about the key.
    fn apply(&self, latest: &mut Latest) {
        let Latest { values, write } = latest;
        let success_count = self.answers.iter().filter(|(_, reply)| *reply == Reply::CasOk).count();
        match &self.ask {
            Ask::Read { .. } | Ask::Timestamp => return,
            Ask::Cas { .. } if self.is_answered && success_count == 0 => return,
            // seq-kv may execute a `cas` that changes nothing in an older state. It may still create its key.
            Ask::Cas { from, to, .. } if from == to && self.service == Service::SeqKv => {
                write.get_or_insert(self.serial);
                return;
            }
            // A `cas` that may have failed adds a possible value. Too many of them count as unknown.
            Ask::Cas { to, .. } if !self.is_answered || success_count < self.answers.len() => {
                if (1..MAX_CANDIDATES).contains(&values.len()) {
                    values.push(to.clone());
                } else {
                    values.clear();
                }
            }
            Ask::Write { value, .. } | Ask::Cas { to: value, .. } => *values = vec![value.clone()],
        }
        *write = Some(self.serial);
    }
}

fn is_missing_key(reply: &Reply) -> bool {
    matches!(reply, Reply::Error { code, .. } if *code == ErrorCode::KeyDoesNotExist.number())
}

fn can_answer(reply: &Reply, ask: &Ask) -> bool {
    match ask {
        Ask::Read { .. } => matches!(reply, Reply::ReadOk { .. }) || is_missing_key(reply),
        Ask::Write { .. } => *reply == Reply::WriteOk,
        Ask::Cas { .. } => matches!(reply, Reply::CasOk | Reply::Error { .. }),
        Ask::Timestamp => false,
    }
}
