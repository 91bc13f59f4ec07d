//! Turns the segments of a run into calls: each request with its response, or with the end of its connection.

use rumormill_diagram::packets::Passage;
use rumormill_diagram::selection::timeline::Fate;
use rumormill_engine::sim::PacketHost;
use rumormill_node::base::hash::{IndexMap, IndexSet};
use rumormill_node::time::{Span, Time};

use crate::packets::connections::message::{Effect, Message, MessageKind, OK, Protocol, Side};
use crate::packets::connections::{Segment, SegmentKind};

#[derive(Clone, Debug)]
pub(super) struct Call<'a> {
    pub(super) connection: usize,
    pub(super) caller: PacketHost,
    pub(super) callee: PacketHost,
    pub(super) protocol: Protocol,
    pub(super) effect: Effect,
    /// `None` if the server has sent something by itself.
    pub(super) request: Option<Leg<'a>>,
    pub(super) response: Option<Leg<'a>>,
    /// The end of the connection, if that comes before the response has arrived, or while the call's
    /// transaction is open.
    pub(super) break_off: Option<Leg<'a>>,
    /// Whether its protocol promises a response.
    pub(super) awaits_response: bool,
    pub(super) is_error: bool,
    /// The index of the call that has begun the transaction in which it runs. That may be its own.
    pub(super) transaction: Option<usize>,
    /// The first copy of its first message.
    pub(super) first: Passage,
}

/// One message of a call.
#[derive(Clone, Copy, Debug)]
pub(super) struct Leg<'a> {
    /// The copy that arrives, or else the first one. It has the time at which the first one was sent.
    pub(super) passage: Passage,
    pub(super) text: &'a str,
}

impl Leg<'_> {
    pub(super) fn has_arrived(&self) -> bool {
        self.passage.fate == Fate::Delivered
    }

    /// Returns whether it is dropped, or takes longer than `usual_latency`.
    pub(super) fn is_disturbed(&self, usual_latency: Span) -> bool {
        !self.has_arrived() || self.passage.at.since(self.passage.sent) > usual_latency
    }
}

impl<'a> Call<'a> {
    pub(super) fn legs(&self) -> impl Iterator<Item = &Leg<'a>> {
        self.request.iter().chain(&self.response).chain(&self.break_off)
    }

    pub(super) fn request_text(&self) -> &'a str {
        self.request.map_or("", |leg| leg.text)
    }

    pub(super) fn response_text(&self) -> &'a str {
        self.response.map_or("", |leg| leg.text)
    }

    /// Returns the tables that a statement names, or the first argument of another request, which is usually
    /// a key.
    pub(super) fn list_subjects(&self) -> Vec<&'a str> {
        let words: Vec<&str> = self
            .request_text()
            .split([' ', '(', ')', ',', '"', '`'])
            .filter(|word| !word.is_empty())
            .collect();
        if self.protocol != Protocol::Sql {
            return words.get(1).copied().into_iter().collect::<Vec<_>>();
        }

        let is_before_table =
            |word: &str| ["from", "into", "update", "join"].iter().any(|key| word.eq_ignore_ascii_case(key));
        words.array_windows().filter(|[word, _]| is_before_table(word)).map(|&[_, table]| table).collect()
    }

    pub(super) fn is_from_node(&self) -> bool {
        matches!(self.caller, PacketHost::Node(_))
    }

    /// Returns when the call is over for its caller, if it ever is.
    pub(super) fn end(&self) -> Option<Time> {
        let to_time = |leg: &Leg<'_>| {
            if leg.passage.src == self.caller {
                Some(leg.passage.sent)
            } else {
                leg.has_arrived().then_some(leg.passage.at)
            }
        };
        let end = self.response.iter().chain(&self.break_off).filter_map(to_time).min();
        end.or((!self.awaits_response).then_some(self.first.sent))
    }

    /// Returns whether it fails, or has a message that is dropped or late.
    pub(super) fn is_disturbed(&self, usual_latency: Span) -> bool {
        self.is_error || self.break_off.is_some() || self.legs().any(|leg| leg.is_disturbed(usual_latency))
    }
}

/// Calls are given by their indices.
#[derive(Default)]
struct ConnectionState {
    /// The calls whose responses have not arrived, by their numbers within the connection.
    open_calls: IndexMap<usize, usize>,
    latest: Option<usize>,
    /// The latest call, if it stands for packets that complete no message: the opening, the login, or the
    /// preparation of a statement.
    handshake: Option<usize>,
    transaction: Option<usize>,
    has_ended: bool,
    /// Whether the latest data is a part of a response.
    is_within_response: bool,
}

/// Returns the calls in the order in which they are first seen, and the serial numbers of the other segments.
pub(super) fn find_calls(transfers: &[(Passage, Segment)]) -> (Vec<Call<'_>>, IndexSet<u64>) {
    let dialogues = find_dialogues(transfers);
    let mut states: IndexMap<usize, ConnectionState> = IndexMap::default();
    let mut calls = Vec::new();
    let mut serials = IndexSet::default();
    for (passage, segment) in transfers {
        if segment.kind == SegmentKind::Data
            && !segment.protocol.is_known()
            && !dialogues.contains(&segment.connection)
        {
            serials.insert(passage.serial);
            continue;
        }

        let state = states.entry(segment.connection).or_default();
        SegmentReader { calls: &mut calls, state, passage: *passage, segment }.read();
    }
    (calls, serials)
}

/// Returns the connections of clients, and those on which the server answers at least every third segment.
/// Others are streams between peers.
fn find_dialogues(transfers: &[(Passage, Segment)]) -> IndexSet<usize> {
    let mut counts: IndexMap<usize, [usize; 2]> = IndexMap::default();
    let mut dialogues = IndexSet::default();
    for (passage, segment) in transfers.iter().filter(|(_, segment)| segment.kind == SegmentKind::Data) {
        counts.entry(segment.connection).or_default()[segment.sender as usize] += 1;
        if !matches!(passage.src, PacketHost::Node(_)) {
            dialogues.insert(segment.connection);
        }
    }

    counts.retain(|_, [requests, responses]| *requests <= 3 * *responses + 1);
    dialogues.extend(counts.into_keys());
    dialogues
}

struct SegmentReader<'r, 'a> {
    calls: &'r mut Vec<Call<'a>>,
    state: &'r mut ConnectionState,
    passage: Passage,
    segment: &'a Segment,
}

impl<'a> SegmentReader<'_, 'a> {
    fn read(&mut self) {
        let Segment { kind, sender, protocol, messages, .. } = self.segment;
        for message in messages {
            self.read_message(message);
        }

        if *kind == SegmentKind::Data {
            self.state.is_within_response = *sender == Side::Server && messages.is_empty();
        }

        match (kind, sender) {
            (SegmentKind::Close | SegmentKind::Reset | SegmentKind::ResetWithLoss, _) => {
                self.end_connection()
            }
            _ if !messages.is_empty() => {}
            (SegmentKind::Open, _) => {
                let index = self.state.handshake.unwrap_or_else(|| self.add_call(Effect::Prepares));
                self.state.handshake = Some(index);
                update_leg(&mut self.calls[index].request, self.passage, "<connect>");
            }
            _ if self.passage.fate != Fate::Delivered && *kind == SegmentKind::Data => {}
            (_, Side::Client) if *protocol == Protocol::Sql => {
                let index = self.add_call(Effect::Prepares);
                self.state.handshake = Some(index);
                update_leg(&mut self.calls[index].request, self.passage, "<log in or prepare>");
            }
            (_, Side::Client) => {}
            (_, Side::Server) => {
                if let Some(index) = self.state.handshake {
                    self.calls[index].response = Some(Leg { passage: self.passage, text: OK });
                }
            }
        }

        if *sender == Side::Server && !self.segment.is_in_transaction {
            self.state.transaction = None;
        }
    }

    fn add_call(&mut self, effect: Effect) -> usize {
        let Passage { src, dst, .. } = self.passage;
        let [caller, callee] = if self.segment.sender == Side::Client { [src, dst] } else { [dst, src] };
        self.calls.push(Call {
            connection: self.segment.connection,
            caller,
            callee,
            protocol: self.segment.protocol,
            effect,
            request: None,
            response: None,
            break_off: None,
            awaits_response: false,
            is_error: false,
            transaction: self.state.transaction,
            first: self.passage,
        });
        self.calls.len() - 1
    }

    fn read_message(&mut self, message: &'a Message) {
        let known = self.state.open_calls.get(&message.call).copied();
        let handshake = self.state.handshake.take();
        if let MessageKind::Request(effect) = message.kind {
            let index = known.unwrap_or_else(|| self.add_call(effect));
            self.calls[index].awaits_response = self.segment.protocol.is_known();
            update_leg(&mut self.calls[index].request, self.passage, &message.text);
            self.state.open_calls.insert(message.call, index);
            self.state.latest = Some(index);
            return;
        }

        let index = match (known, handshake) {
            (Some(index), _) => index,
            (None, Some(index)) if message.kind != MessageKind::Push => {
                self.calls[index].response = None;
                index
            }
            (None, _) if self.segment.protocol == Protocol::Tls => self.add_call(Effect::Prepares),
            (None, _) => self.add_call(Effect::Reads),
        };

        let call = &mut self.calls[index];
        update_leg(&mut call.response, self.passage, &message.text);
        call.is_error = message.kind == MessageKind::Error;
        if self.segment.is_in_transaction {
            call.transaction = Some(*self.state.transaction.get_or_insert(index));
        }

        if self.passage.fate == Fate::Delivered {
            self.state.open_calls.swap_remove(&message.call);
        } else {
            self.state.open_calls.insert(message.call, index);
        }
    }

    fn end_connection(&mut self) {
        let Segment { kind, sender, .. } = *self.segment;
        let ConnectionState { open_calls, latest, handshake, transaction, has_ended, is_within_response } =
            &mut *self.state;
        let Some(index) = latest.or(*handshake) else { return };
        let call = &mut self.calls[index];

        // A client may close its half of a connection directly after its request.
        let is_half_close =
            kind == SegmentKind::Close && sender == Side::Client && self.passage.sent == call.first.sent;
        if is_half_close || std::mem::replace(has_ended, true) {
            return;
        }

        let is_open = open_calls.values().any(|open| *open == index);
        if latest.is_none() && call.response.is_none() && sender == Side::Server {
            call.response = Some(Leg { passage: self.passage, text: "refused" });
            call.is_error = true;
        } else if is_open || transaction.is_some() {
            let text = match (kind, sender) {
                (SegmentKind::ResetWithLoss, Side::Server) => {
                    "the answer is lost, because the connection is reset"
                }
                (SegmentKind::ResetWithLoss, Side::Client) => {
                    "the next request is lost, because the connection is reset"
                }
                (SegmentKind::Reset, _) => "the connection is reset",
                _ if transaction.is_some() && !is_open => "the connection closes, with an open transaction",
                (_, Side::Client) => "gives up, and closes the connection",
                (_, Side::Server) if *is_within_response => {
                    "the connection closes in the middle of the answer"
                }
                (_, Side::Server) => "the connection closes without an answer",
            };
            call.break_off = Some(Leg { passage: self.passage, text });
        }
    }
}

/// Notes a copy of a message.
fn update_leg<'a>(leg: &mut Option<Leg<'a>>, passage: Passage, text: &'a str) {
    let leg = leg.get_or_insert(Leg { passage, text });
    if !leg.has_arrived() && passage.fate == Fate::Delivered {
        leg.passage = Passage { sent: leg.passage.sent, ..passage };
    }
}
