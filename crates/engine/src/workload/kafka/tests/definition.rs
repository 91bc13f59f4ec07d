//! Compares the judge with a simple reference checker, on small random histories of correct and of faulty
//! logs.

use test_size::choose_size;

use super::*;
use crate::base::rng::Stream;

type History = Vec<EntryOf<Kafka>>;

/// What a faulty log does to one response.
#[derive(Clone, Copy, Debug)]
enum LogFault {
    /// A poll lacks one of its messages.
    Skips,
    /// A poll shows a message twice.
    Repeats,
    /// A poll shows two messages in the wrong order.
    Swaps,
    /// A message gets the offset of the previous one.
    SharesOffset,
    /// An acknowledged message is not appended.
    Loses,
    /// A rejected message is appended.
    KeepsRejected,
    /// A committed offset is too high.
    CommitsMore,
}

const FAULTS: [LogFault; 7] = [
    LogFault::Skips,
    LogFault::Repeats,
    LogFault::Swaps,
    LogFault::SharesOffset,
    LogFault::Loses,
    LogFault::KeepsRejected,
    LogFault::CommitsMore,
];

/// Creates the history of two clients of a log with two keys on one node, and of a final poll of all
/// messages.
fn random_history(stream: &mut Stream) -> History {
    let fault = (stream.below(2) == 0).then(|| FAULTS[stream.below(FAULTS.len() as u64) as usize]);
    let mut logs: BTreeMap<String, Entries> = BTreeMap::new();
    let (mut next, mut committed): ([Offsets; 2], Offsets) = Default::default();
    let mut history = History::new();
    let mut sent = 0;
    let operations = 3 + stream.below(6);

    for step in 0..operations {
        let is_final = step + 1 == operations;
        let client = if is_final { 2 } else { stream.below(2) as usize };
        let key = stream.below(2).to_string();
        let triggers = |enabled: bool, stream: &mut Stream| enabled && stream.below(2) == 0;
        let (request, outcome) = match stream.below(5) {
            0..=1 if !is_final => {
                sent += 1;
                let log = logs.entry(key.clone()).or_default();
                let last = log.last().map_or(-1, |(offset, _)| *offset);
                let shares = triggers(matches!(fault, Some(LogFault::SharesOffset)), stream) && last >= 0;
                let offset = if shares { last } else { last + 1 + stream.below(2) as i64 };
                let ok = Outcome::Ok(Response::SendOk { offset });
                let fail = Outcome::Fail(Reason::TimedOut);
                let (outcome, is_appended) = match stream.below(6) {
                    0 => (fail, triggers(matches!(fault, Some(LogFault::KeepsRejected)), stream)),
                    1 => (Outcome::Info(Reason::TimedOut), stream.below(2) == 0),
                    _ => (ok, !triggers(matches!(fault, Some(LogFault::Loses)), stream)),
                };

                let msg = Value::from(sent);
                if is_appended {
                    log.push((offset, msg.clone()));
                }

                (Request::Send { key, msg }, outcome)
            }
            2 if !is_final => {
                let mut offsets = committed.clone();
                offsets.retain(|other, _| *other == key);
                if triggers(matches!(fault, Some(LogFault::CommitsMore)), stream) {
                    *offsets.entry(key.clone()).or_insert(4) += 5;
                }

                let from = next[client].get(&key).copied().unwrap_or(0);
                next[client] = [(key.clone(), from)].into();
                let response = Response::ListCommittedOffsetsOk { offsets };
                (Request::ListCommittedOffsets { keys: vec![key] }, Outcome::Ok(response))
            }
            _ => {
                let all = ["0", "1"].map(|key| (key.to_owned(), 0)).into();
                let offsets = if is_final { all } else { next[client].clone() };
                let poll_key = |(key, poll_key): (&String, &i64)| {
                    let log = logs.get(key).into_iter().flatten();
                    let mut entries: Entries =
                        log.filter(|(offset, _)| offset >= poll_key).cloned().collect();
                    if !is_final {
                        entries.truncate(1 + stream.below(3) as usize);
                    }

                    let index = stream.below(entries.len().max(1) as u64) as usize;
                    match fault {
                        Some(LogFault::Skips) if entries.len() > 1 => _ = entries.remove(index),
                        Some(LogFault::Repeats) if !entries.is_empty() => {
                            entries.insert(index, entries[index].clone())
                        }
                        Some(LogFault::Swaps) if index > 0 => entries.swap(index - 1, index),
                        _ => {}
                    }
                    (key.clone(), entries)
                };

                let mut msgs: BTreeMap<String, Entries> = offsets.iter().map(poll_key).collect();
                msgs.retain(|_, entries| !entries.is_empty());
                for (key, entries) in &msgs {
                    let last = entries.iter().map(|(offset, _)| *offset).max().expect("some message");
                    committed.insert(key.clone(), last);
                    if !is_final {
                        next[client].insert(key.clone(), last + 1);
                    }
                }

                (Request::Poll { offsets }, Outcome::Ok(Response::PollOk { msgs }))
            }
        };

        let stamp = |index| HistoryIndex { index, at: Time::ZERO + Span::from_millis(index) };
        let client = ClientId(client as u32);
        let phase = if is_final { Phase::Final } else { Phase::Storm };
        let invoked = stamp(2 * step);
        let completed = stamp(2 * step + 1);
        history.push(Entry { client, node: NodeId(0), request, phase, invoked, completed, outcome });
    }
    history
}

/// Returns whether one log for each key explains all responses.
/// Operations follow each other, and the last one polls all messages.
fn is_correct(history: &History) -> bool {
    let mut logs: BTreeMap<&str, Vec<(i64, &Value)>> = BTreeMap::new();
    for entry in history {
        if let (Request::Send { key, msg }, Outcome::Ok(Response::SendOk { offset })) =
            (&entry.request, &entry.outcome)
        {
            logs.entry(key).or_default().push((*offset, msg));
        }
        for (key, entries) in polled_messages(entry).into_iter().flatten() {
            logs.entry(key).or_default().extend(entries.iter().map(|(offset, message)| (*offset, message)));
        }
    }

    for log in logs.values_mut() {
        log.sort_unstable();
        log.dedup();
        let shares_offset = |pair: &[(i64, &Value)]| pair[0].0 == pair[1].0;
        let mut messages: Vec<&Value> = log.iter().map(|(_, message)| *message).collect();
        messages.sort_unstable();
        if log.windows(2).any(shares_offset) || messages.windows(2).any(|pair| pair[0] == pair[1]) {
            return false;
        }
    }

    let rank = |key: &str, message: &Value| logs[key].iter().position(|(_, other)| *other == message);
    let mut seen: BTreeMap<(ClientId, &str), usize> = BTreeMap::new();
    let mut commits: Vec<(&str, i64)> = Vec::new();
    let mut sent: Vec<(&str, &Value)> = Vec::new();
    for entry in history {
        match (&entry.request, &entry.outcome) {
            (Request::Send { .. }, Outcome::Fail(_)) => {}
            (Request::Send { key, msg }, _) => sent.push((key, msg)),
            (Request::ListCommittedOffsets { keys }, Outcome::Ok(response)) => {
                let Response::ListCommittedOffsetsOk { offsets } = response else { return false };
                if offsets.iter().any(|(key, offset)| !commits.contains(&(key, *offset))) {
                    return false;
                }
                seen.retain(|(client, key), _| {
                    *client != entry.client || keys.iter().any(|other| other == key)
                });
            }
            _ => {}
        }
        for (key, entries) in polled_messages(entry).into_iter().flatten() {
            if let (Request::Poll { offsets }, Some((first, _))) = (&entry.request, entries.first())
                && logs[&key[..]].iter().any(|(offset, _)| (offsets[key]..*first).contains(offset))
            {
                return false;
            }

            for (_, message) in entries {
                let Some(index) = rank(key, message).filter(|_| sent.contains(&(key, message))) else {
                    return false;
                };
                let previous = seen.insert((entry.client, key), index);
                if previous.is_some_and(|previous| index != previous + 1) {
                    return false;
                }
            }
            commits.extend(
                entries.iter().map(|(offset, _)| (&key[..], *offset)).max_by_key(|(_, offset)| *offset),
            );
        }
    }

    let last = polled_messages(history.last().expect("a final poll")).expect("the final poll is answered");
    logs.iter().all(|(key, log)| last.get(*key).map_or(0, Vec::len) == log.len())
}

#[test]
fn the_judge_agrees_with_the_reference_checker() {
    let members = Members::all(1);
    let mut valid = 0;
    let mut invalid = 0;
    let count = choose_size(1_000, 5_000, 50_000);
    for seed in 0..count {
        let history = random_history(&mut Key::new(seed, "logs").stream());
        let judged = Kafka::judge(&history, &(), &RunContext::new(&members));
        let is_correct = is_correct(&history);
        assert_eq!(judged.strict != Verdict::Fail, is_correct, "{seed}: {:?}\n{history:#?}", judged.problems);
        *if is_correct { &mut valid } else { &mut invalid } += 1;
    }

    assert!(valid > count * 2 / 5 && invalid > count / 8, "{valid} right, {invalid} wrong");
}
