//! Finds the answers of seq-kv and lww-kv that lin-kv would not have given.
//!
//! Requests have the order in which their store has executed them. But answers carry no id, and may overtake
//! each other. So an answer gets a remark only if that holds whichever open request it belongs to.

use super::Remark;
use crate::base::hash::IndexMap;
use crate::base::id::NodeId;
use crate::base::value::Value;
use crate::node::ErrorCode;
use crate::node::service::{Ask, Reply, Service, parse_request};
use crate::node::wire::decode;
use crate::watch::selection::events::exchanges::Header;
use crate::watch::selection::timeline::{Entry, Event, Note};

/// Maximum number of requests with which an answer is compared, and of possible values of a key.
const MAX_CANDIDATES: usize = 64;

/// A request to a store.
struct Question {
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

/// Returns the remarks on the answers among these events, by their serial numbers.
pub(crate) fn check_answers(entries: &[Entry]) -> IndexMap<u64, Remark> {
    // The values that the latest write of a key may have had. The list is empty if they are unknown.
    let mut latest: IndexMap<(Service, Value), Vec<Value>> = IndexMap::default();
    let mut remarks: IndexMap<u64, Option<Remark>> = IndexMap::default();
    for question in list_questions(entries) {
        let (Ask::Read { key } | Ask::Write { key, .. } | Ask::Cas { key, .. }) = &question.ask else {
            continue;
        };

        let values = latest.entry((question.service, key.clone())).or_default();
        for (serial, reply) in &question.answers {
            let remark = question.check(reply, values);
            let common = remarks.entry(*serial).or_insert(remark);
            if *common != remark {
                *common = None;
            }
        }
        question.apply(values);
    }
    remarks.into_iter().filter_map(|(serial, remark)| Some((serial, remark?))).collect()
}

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
                questions.push(Question { service, ask, answers: Vec::new(), is_answered: false });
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

    /// Updates the values that the key may have.
    fn apply(&self, values: &mut Vec<Value>) {
        let success_count = self.answers.iter().filter(|(_, reply)| *reply == Reply::CasOk).count();
        match &self.ask {
            Ask::Read { .. } | Ask::Timestamp => {}
            // seq-kv may execute a `cas` that changes nothing in an older state.
            Ask::Cas { from, to, .. } if from == to && self.service == Service::SeqKv => {}
            Ask::Cas { .. } if self.is_answered && success_count == 0 => {}
            Ask::Cas { to, .. } if !self.is_answered || success_count < self.answers.len() => {
                if (1..MAX_CANDIDATES).contains(&values.len()) {
                    values.push(to.clone());
                } else {
                    values.clear();
                }
            }
            Ask::Write { value, .. } | Ask::Cas { to: value, .. } => *values = vec![value.clone()],
        }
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
