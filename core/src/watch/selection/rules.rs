//! The rules that propose the rows of a diagram. Each returns a list of candidates, the most telling first.
//!
//! Messages come from the causes of the failure, and from the copies of a followed value. The other rules are
//! for what programs do beside messages: they log, use files and stall. Where such a rule has a choice, it
//! prefers what is close to the cited requests.

use std::hash::Hash;

use super::analysis::{Analysis, Request, Role};
use super::candidates::{Candidate, Subject};
use super::contrast::{FEW, Novelty};
use super::event_kind::words;
use super::labels::Content;
use super::log_lines::{is_loud, is_noise};
use super::timeline::{Entry, Event, Fate, Life, Note, Outcome};
use crate::base::hash::IndexMap;
use crate::base::time::{Span, Time};

mod disks;

use disks::list_disk_steps;

/// This many faults are shown before anything else.
const FIRST_FAULTS: usize = 4;
/// A run with at most this many requests can show them all.
const SMALL_RUN: usize = 8;
/// Only this many events are searched for what happens during a stall, and this many reads for a value.
const MAX_SEARCHED: usize = 200;

type List<'a> = Vec<&'a Candidate>;

#[derive(Clone)]
pub struct Proposals<'a> {
    /// The requests that prove the problem.
    pub cited: List<'a>,
    pub faults: List<'a>,
    /// The causes and what is unusual, context, and the ends of faults.
    pub stages: [List<'a>; 3],
    pub rest: List<'a>,
}

pub fn propose<'a>(analysis: &'a Analysis<'a>, candidates: &'a [Candidate]) -> Proposals<'a> {
    let rules = Rules::new(analysis, candidates);
    let mut faults = rules.faults();
    let other_faults = faults.split_off(FIRST_FAULTS.min(faults.len())).concat();
    let faults = [faults.concat(), rules.hang()].concat();
    let arrivals = rules.at_positions(&analysis.arrivals);
    let (lines, more_lines) = rules.new_kinds(is_line);
    let (notes, _) = rules.new_kinds(|candidate| {
        matches!(candidate.subject, Subject::Note(_, note, _) if !matches!(note, Note::Log | Note::Timer | Note::Emits))
    });

    let stages = [
        in_turns([
            in_turns(faults.iter().map(|fault| list_disk_steps(&rules, fault))),
            rules.at_positions(&analysis.fatal_line),
            lines,
            notes,
            rules.causes(),
            rules.stalls(),
            rules.carriers(),
            if analysis.focus.is_check { arrivals.clone() } else { Vec::new() },
        ]),
        in_turns([rules.suspects(), more_lines, rules.rare_lines(), other_faults, rules.related_requests()]),
        rules.ends_of(&faults),
    ];

    // A check may be about anything, so its arrivals take turns with other rules.
    // Those for a judge come first.
    let faults = if analysis.focus.is_check { faults } else { [faults, arrivals].concat() };
    let cited = rules.requests(|request| request.role >= Role::Cited);
    Proposals { cited, faults, stages, rest: rules.nearest }
}

fn is_line(candidate: &Candidate) -> bool {
    matches!(candidate.subject, Subject::Note(_, Note::Log, _))
}

fn is_file(candidate: &Candidate) -> bool {
    matches!(candidate.subject, Subject::Note(_, Note::File { .. }, _))
}

/// Returns the first item of each list, then the second of each, and so on.
fn in_turns<'a>(lists: impl IntoIterator<Item = List<'a>>) -> List<'a> {
    // This function is not generic, so it is compiled once.
    fn interleave(lists: Vec<List<'_>>) -> List<'_> {
        let mut items: Vec<_> = lists.into_iter().flat_map(|list| list.into_iter().enumerate()).collect();
        items.sort_by_key(|(turn, _)| *turn);
        items.into_iter().map(|(_, candidate)| candidate).collect()
    }
    interleave(lists.into_iter().collect())
}

/// Groups a list by a key, in the order in which the keys first appear.
fn group_by<'a, K: Hash + Eq>(list: List<'a>, key: impl Fn(&Candidate) -> K) -> Vec<List<'a>> {
    let mut groups: IndexMap<K, List<'a>> = IndexMap::default();
    for candidate in list {
        groups.entry(key(candidate)).or_default().push(candidate);
    }
    groups.into_values().collect()
}

struct Rules<'a> {
    analysis: &'a Analysis<'a>,
    /// The candidates in the order of the run.
    all: &'a [Candidate],
    /// The candidates by their distance from the cited requests, or else from the end of the run.
    nearest: List<'a>,
    /// The candidate of each position at which a request or a series begins.
    by_position: IndexMap<usize, &'a Candidate>,
    /// Whether no message has any text, so that sizes and bytes are all that there is to show.
    is_binary: bool,
}

impl<'a> Rules<'a> {
    fn new(analysis: &'a Analysis<'a>, all: &'a [Candidate]) -> Rules<'a> {
        // A write is usually lost soon after it was made, however long it takes a final read to show that.
        let is_anchor = |request: &&Request| {
            request.role >= Role::Cited
                && request.cited.is_none_or(|cited| !analysis.focus.cited[cited].is_final)
        };
        let anchors = analysis.requests.iter().filter(is_anchor).chain(analysis.first_unanswered());

        let mut anchors: Vec<usize> = anchors.flat_map(Request::positions).collect();
        if anchors.is_empty() {
            anchors.push(analysis.entries.len());
        }

        let mut nearest: List<'a> = all.iter().collect();
        nearest.sort_by_cached_key(|candidate| {
            let distance = anchors.iter().map(|anchor| anchor.abs_diff(candidate.position)).min();
            (candidate.position < analysis.first_disturbance, distance)
        });

        let mut by_position = IndexMap::default();
        for candidate in all {
            by_position.insert(candidate.position, candidate);
            by_position.extend(candidate.series().iter().map(|series| (series.position, candidate)));
        }

        let is_binary = !all.iter().any(|candidate| {
            matches!(candidate.subject, Subject::Messages(_))
                && analysis.texts.at(candidate.position).content == Content::Readable
        });
        Rules { analysis, all, nearest, by_position, is_binary }
    }

    fn filter(&self, is_wanted: impl Fn(&Candidate) -> bool) -> List<'a> {
        self.nearest.iter().copied().filter(|candidate| is_wanted(candidate)).collect()
    }

    fn requests(&self, is_wanted: impl Fn(&Request) -> bool) -> List<'a> {
        self.filter(|candidate| matches!(candidate.subject, Subject::Request(index) if is_wanted(&self.analysis.requests[index])))
    }

    /// Returns the candidates that have the events at these positions.
    fn at_positions<'p>(&self, positions: impl IntoIterator<Item = &'p usize>) -> List<'a> {
        positions.into_iter().filter_map(|position| self.by_position.get(position).copied()).collect()
    }

    fn entry(&self, candidate: &Candidate) -> &'a Entry {
        &self.analysis.entries[candidate.position]
    }

    fn after(&self, position: usize) -> &'a [Candidate] {
        &self.all[self.all.partition_point(|candidate| candidate.position <= position)..]
    }

    /// Lets the kinds of a list take turns, so that one kind does not fill the diagram.
    fn vary(&self, list: List<'a>) -> List<'a> {
        in_turns(group_by(list, |candidate| self.analysis.texts.at(candidate.position).kind))
    }

    /// Returns what is new about a candidate.
    fn novelty(&self, candidate: &Candidate) -> Option<Novelty> {
        let novelties = &self.analysis.contrast.novelties;
        candidate.series().iter().filter_map(|series| novelties[series.position]).min()
    }

    /// Returns what has led to the failure, the nearest first.
    fn causes(&self) -> List<'a> {
        let Analysis { entries, origins, causes, .. } = self.analysis;
        let mut positions = Vec::new();
        for &position in causes {
            match entries[position].event {
                Event::Arrives { .. } => positions.extend(origins[position].input),
                // The row of an outage says when it ends.
                Event::Life(node, _) => {
                    positions.extend(self.analysis.list_outage_before(node, position));
                    positions.extend((!entries[position].changes.is_empty()).then_some(position));
                }
                _ => positions.push(position),
            }
        }

        let mut list = self.at_positions(&positions);
        list.retain(|candidate| candidate.series().is_empty() || self.is_telling(candidate));
        list
    }

    /// Returns the role of the request that a candidate serves.
    /// A heartbeat serves none, even if it is sent in the same instant.
    fn role(&self, candidate: &Candidate) -> Role {
        let series = candidate.series().first().filter(|series| !series.is_on_schedule);
        let request = series.and_then(|series| self.analysis.request_behind(series.position));
        request.map_or(Role::Other, |index| self.analysis.requests[index].role)
    }

    /// Returns whether a message or a note has a value or an id of a request that matters.
    /// An event may name a node of the evidence instead.
    fn is_carrier(&self, candidate: &Candidate) -> bool {
        let analysis = self.analysis;
        let position = candidate.position;
        let is_named = |word: &str| word.parse().is_ok_and(|node| analysis.focus.nodes.contains(&node));
        match candidate.subject {
            Subject::Note(_, Note::Emits, _) if analysis.focus.cited.is_empty() => {
                words(&analysis.texts.at(position).label.to_string()).any(is_named)
            }
            Subject::Note(
                _,
                Note::Timer | Note::File { .. } | Note::Waits | Note::Stalls(_) | Note::Split,
                _,
            ) => false,
            Subject::Note(..) | Subject::Messages(_) => {
                analysis.has_mention(position)
                    || analysis
                        .named_request(position)
                        .is_some_and(|index| analysis.requests[index].role > Role::Other)
            }
            _ => false,
        }
    }

    /// Returns whether a candidate is a readable message, or a line that says something by itself.
    fn is_telling(&self, candidate: &Candidate) -> bool {
        match candidate.subject {
            Subject::Note(_, Note::Log, _) => !is_noise(&self.entry(candidate).body),
            Subject::Note(_, note, _) => {
                !matches!(note, Note::BeginsSync | Note::HasSynced | Note::Stalls(_) | Note::Waits)
            }
            Subject::Messages(_) => {
                self.is_binary || self.analysis.texts.at(candidate.position).content != Content::Opaque
            }
            _ => false,
        }
    }

    /// Returns the faults in groups that begin together. The first loss of data after a cited write leads,
    /// because later ones find the damage done. Then come the faults during cited requests.
    fn faults(&self) -> Vec<List<'a>> {
        let Analysis { entries, requests, faults, .. } = self.analysis;
        let is_loss = |candidate: &&Candidate| {
            matches!(candidate.subject, Subject::Life(_, Life::LosesWrites | Life::LosesDisk))
        };

        let cited: Vec<&Request> = requests.iter().filter(|request| request.role >= Role::Cited).collect();
        let writes = cited.iter().filter(|request| request.is_write());
        let first_losses: Vec<Time> = writes
            .filter_map(|write| Some(self.entry(self.after(write.invoke).iter().find(is_loss)?).at))
            .collect();

        let mut list = self.filter(|candidate| match candidate.subject {
            Subject::FaultBegins(_) | Subject::Deviation => true,
            Subject::Life(_, life) => !matches!(life, Life::Restarts | Life::Resumes),
            _ => false,
        });

        list.sort_by_cached_key(|candidate| {
            let end = match candidate.subject {
                Subject::FaultBegins(index) => faults[&index].end,
                Subject::Life(node, _) => self.analysis.recovery_after(node, candidate.position),
                _ => Some(candidate.position),
            };

            let [begin, last] = [candidate.position, entries.len()];
            let overlaps = |request: &&Request| {
                begin < request.end.unwrap_or(last) && request.invoke < end.unwrap_or(last)
            };

            (
                !first_losses.contains(&self.entry(candidate).at),
                !cited.iter().any(overlaps),
                !is_loss(candidate),
            )
        });

        group_by(list, |candidate| self.entry(candidate).at)
    }

    /// Returns the first request that hung, and what threads wait for.
    fn hang(&self) -> List<'a> {
        let request = self.analysis.first_unanswered().map(|request| self.by_position[&request.invoke]);
        let waits = self.filter(|candidate| matches!(candidate.subject, Subject::Note(_, Note::Waits, _)));
        request.into_iter().chain(waits.into_iter().take(FEW)).collect()
    }

    /// Returns what the neighbour lacks: one example of each novelty, and then further ones.
    fn new_kinds(&self, is_wanted: impl Fn(&Candidate) -> bool) -> (List<'a>, List<'a>) {
        let Analysis { texts, entries, .. } = self.analysis;
        let mut list = self.filter(|candidate| {
            is_wanted(candidate) && self.novelty(candidate).is_some() && self.is_telling(candidate)
        });

        let is_tied =
            |candidate: &Candidate| self.is_carrier(candidate) || self.role(candidate) >= Role::Cited;
        list.sort_by_cached_key(|candidate| {
            // What names only other requests belongs to another story, however alarming it sounds.
            let is_foreign = !is_tied(candidate) && self.analysis.named_request(candidate.position).is_some();
            let is_loud = is_line(candidate) && is_loud(&self.entry(candidate).body);
            (is_foreign, !is_loud, !is_tied(candidate), self.novelty(candidate))
        });

        let mut groups =
            group_by(list, |candidate| (texts.at(candidate.position).template, self.novelty(candidate)));
        let examples = self.vary(groups.iter_mut().map(|group| group.remove(0)).collect());

        // The lines that a node logs at once count as one piece of news, and so do its file operations.
        let bursts = group_by(examples, |candidate| match candidate.subject {
            Subject::Note(node, Note::Log, _) => Ok((node, Some(entries[candidate.position].at))),
            Subject::Note(node, Note::File { .. } | Note::Split, _) => Ok((node, None)),
            _ => Err(candidate.position),
        });

        groups.retain(|group| !group.is_empty());
        // Without a neighbour, all that the cited requests cause is new, so it takes turns with the rest.
        (in_turns(group_by(in_turns(bursts), is_tied)), in_turns(groups))
    }

    /// Returns the stalls during which a node crashes, or gets an input while a request that matters is
    /// concerned.
    fn stalls(&self) -> List<'a> {
        let Analysis { entries, focus, .. } = self.analysis;
        let matters = |candidate: &Candidate, node, lasts: Span| {
            let end = self.entry(candidate).at + lasts;
            let serves = self.role(candidate) > Role::Other;
            let mut during =
                entries[candidate.position..].iter().take(MAX_SEARCHED).take_while(|entry| entry.at <= end);
            during.any(|entry| match entry.event {
                Event::Life(other, Life::Crashes) => other == node,
                Event::Arrives { operation, node: other } => {
                    other == node && (serves || focus.cited(operation).is_some())
                }
                Event::Message(envelope, Fate::Delivered) => envelope.dst == node && serves,
                _ => false,
            })
        };

        self.filter(|candidate| matches!(candidate.subject, Subject::Note(node, Note::Stalls(lasts), _) if matters(candidate, node, lasts)))
    }

    /// Returns the writes that probably matter.
    /// Without evidence, it adds the last reads of the followed values, first those that lack one.
    fn suspects(&self) -> List<'a> {
        let Analysis { focus, requests, .. } = self.analysis;
        let follows_values = focus.cited.is_empty() && !focus.values.is_empty();
        let reads =
            requests.iter().rev().filter(|request| follows_values && !request.is_write()).take(MAX_SEARCHED);
        let mut reads: Vec<&Request> = reads.collect();
        reads.sort_by_cached_key(|read| {
            read.end.is_none_or(|end| self.analysis.lacked_values(end).is_empty())
        });

        let reads = reads.iter().take(FEW).map(|read| self.by_position[&read.invoke]).collect();
        in_turns([self.requests(|request| request.role == Role::Suspect), reads])
    }

    /// Returns what carries a value or an id of the requests that matter, first where its copies have ended.
    /// A few messages that keep the value from the offending node take turns with these.
    fn carriers(&self) -> List<'a> {
        let Analysis { entries, focus, .. } = self.analysis;
        let is_to_offender = |candidate: &Candidate| candidate.nodes.get(1) == focus.nodes.first();
        let is_dropped = |candidate: &Candidate| {
            let mut events = candidate.series().iter().map(|copy| &entries[copy.position].event);
            events.any(|event| matches!(event, Event::Message(_, fate) if *fate != Fate::Delivered))
        };

        let mut carriers = self.filter(|candidate| self.is_carrier(candidate));
        carriers.sort_by_key(|candidate| {
            (!is_to_offender(candidate), !is_dropped(candidate), self.novelty(candidate).is_none())
        });

        let withholders = self.filter(|candidate| {
            is_to_offender(candidate) && self.analysis.withholds_value(candidate.position)
        });
        in_turns([self.vary(carriers), self.vary(withholders).into_iter().take(FEW).collect()])
    }

    /// Returns the log lines of which the run has few.
    /// They mark changes of state, even if the neighbour has them, too.
    fn rare_lines(&self) -> List<'a> {
        let lines = self.filter(|candidate| {
            matches!(candidate.subject, Subject::Note(_, Note::Log, series) if series.count <= FEW)
                && candidate.position >= self.analysis.first_disturbance
                && self.is_telling(candidate)
        });
        let mut kinds = group_by(lines, |candidate| self.analysis.texts.at(candidate.position).kind);
        kinds.retain(|kind| kind.len() <= FEW * self.analysis.cluster.len());
        kinds.sort_by_key(Vec::len);
        in_turns(kinds)
    }

    /// Returns the first request with each new outcome, and then the writes with the key of a cited request.
    fn related_requests(&self) -> List<'a> {
        let Analysis { requests, texts, entries, contrast, focus, .. } = self.analysis;
        // The first number of a request is usually its key.
        let key = |request: &Request| texts.at(request.invoke).numbers.first();
        let keys: Vec<_> =
            requests.iter().filter(|request| request.role >= Role::Cited).filter_map(key).collect();
        let has_no_effect = |end: usize| {
            matches!(entries[end].event, Event::Ends { outcome: Outcome::Error(_) | Outcome::Dropped, .. })
        };

        let is_related =
            |request: &Request| request.is_write() && key(request).is_some_and(|key| keys.contains(&key));
        let is_small = requests.len() <= SMALL_RUN;
        let mut failed =
            self.requests(|request| request.end.is_some_and(|end| contrast.novelties[end].is_some()));
        failed.truncate(1);

        let others = self.requests(|request| {
            request.role < Role::Cited
                && focus.values.is_empty()
                && (is_small || focus.cited.is_empty() || is_related(request))
                && !request.end.is_some_and(has_no_effect)
        });
        [failed, others].concat()
    }

    /// Returns the ends of these faults.
    /// The row of a beginning says when the fault ends, so they only need spare rows.
    fn ends_of(&self, faults: &[&'a Candidate]) -> List<'a> {
        let end = |fault: &&Candidate| match fault.subject {
            Subject::FaultBegins(index) => self.analysis.faults[&index].end,
            Subject::Life(node, Life::Crashes | Life::LosesDisk | Life::Pauses) => {
                self.analysis.recovery_after(node, fault.position)
            }
            _ => None,
        };
        faults
            .iter()
            .filter_map(end)
            .filter_map(|position| self.by_position.get(&position).copied())
            .collect()
    }
}
