//! Tests of the search for a valid order: it agrees with a brute-force search, and handles histories that are
//! too long for one.

use test_size::choose_size;

use super::super::counterexample::minimal_conflict;
use super::super::excerpt::{excerpt, with_one_reader};
use super::deadlines::with_deadlines;
use super::*;
use crate::base::rng::{Key, Stream};

/// Tries all orders. `latest` is the latest beginning of an operation that is already in the order.
/// An operation that ended before `latest` comes too late.
fn has_order(remaining: &[Op], value: u32, latest: u64) -> bool {
    if remaining.iter().all(|op| op.certainty == Certainty::Indeterminate) {
        return true;
    }
    (0..remaining.len()).any(|i| {
        let op = remaining[i];
        let in_time = op.ended.is_none_or(|ended| ended > latest);
        let others: Vec<Op> = [&remaining[..i], &remaining[i + 1..]].concat();
        in_time
            && op.action.apply(value).is_some_and(|value| has_order(&others, value, latest.max(op.invoked)))
    })
}

/// Creates the history of a correct register: each operation takes effect at one point between its beginning
/// and its end.
fn random_history(stream: &mut Stream, count: usize, values: u64, length: u64) -> Vec<Op> {
    let mut value = || stream.below(values) as u32;
    let mut actions: Vec<[u32; 3]> = (0..count).map(|_| [0, value(), value()]).collect();
    for [kind, ..] in &mut actions {
        *kind = stream.below(3) as u32;
    }

    // All times are different, because the last digit is the position in the list.
    let mut instants: Vec<[u64; 3]> = (0..count as u64)
        .map(|i| {
            let mut times = [(); 3].map(|()| stream.below(length) * 3);
            times.sort_unstable();
            [0, 1, 2].map(|part| (times[part] + part as u64) * count as u64 + i)
        })
        .collect();

    instants.sort_unstable_by_key(|[_, effect_time, _]| *effect_time);
    let mut current = NULL;
    let op = |([invoked, _, ended], [kind, from, to]): ([u64; 3], [u32; 3])| {
        let action = match kind {
            0 => RegisterAction::Read(current),
            1 => RegisterAction::Write(to),
            _ if from == current => RegisterAction::Cas(from, to),
            _ => RegisterAction::Differs(from),
        };

        // Some operations have no response, and some of those have no effect.
        let roll = stream.below(8);
        let certainty =
            if roll < 2 && !action.is_read_only() { Certainty::Indeterminate } else { Certainty::Definite };
        if certainty == Certainty::Definite || roll == 0 {
            current = action.apply(current).unwrap();
        }

        let ended = (certainty == Certainty::Definite || stream.below(3) == 0).then_some(ended);
        Op { action, invoked, ended, certainty }
    };

    instants.into_iter().zip(actions).map(op).collect()
}

/// Changes a value of one random operation.
fn mutated(mut ops: Vec<Op>, stream: &mut Stream) -> Vec<Op> {
    let i = stream.below(ops.len() as u64) as usize;
    let other = stream.below(4) as u32;
    ops[i].action = match ops[i].action {
        RegisterAction::Read(_) => RegisterAction::Read(other),
        RegisterAction::Write(_) => RegisterAction::Write(other),
        RegisterAction::Cas(_, to) => RegisterAction::Cas(other, to),
        RegisterAction::Differs(_) => RegisterAction::Differs(other),
    };
    ops
}

#[test]
fn the_search_agrees_with_brute_force() {
    let mut invalid = 0;
    let mut valid = 0;
    let history_count = choose_size(1_000, 10_000, 10_000);
    for seed in 0..history_count {
        let mut stream = Key::new(seed, "history").stream();
        let count = 1 + stream.below(7) as usize;
        let values = 2 + stream.below(3);
        let length = 1 + stream.below(30);
        let ops = random_history(&mut stream, count, values, length);
        let result = search(&ops, 100_000);
        assert!(matches!(result, Linearization::Valid(_)), "{seed}: a real register: {ops:#?}");

        let ops = mutated(ops, &mut stream);
        let expected = has_order(&ops, NULL, 0);
        let result = search(&ops, 100_000);
        assert_eq!(matches!(result, Linearization::Valid(_)), expected, "{seed}: {result:?} {ops:#?}");
        assert_eq!(matches!(check(&ops, 100_000), Linearization::Valid(_)), expected, "{seed}: {ops:#?}");
        *if expected { &mut valid } else { &mut invalid } += 1;
    }

    assert!(
        valid > history_count / 5 && invalid > history_count / 5,
        "{valid} with an order, {invalid} without"
    );
}

#[test]
fn shortcuts_keep_the_verdict_and_excerpts_keep_every_order() {
    let mut with_deadline = 0;
    let mut refuted = 0;
    let history_count = choose_size(1_000, 5_000, 5_000);
    for seed in 0..history_count {
        let mut stream = Key::new(seed, "excerpt").stream();
        let values = 2 + stream.below(6);
        let mut ops = mutated(random_history(&mut stream, 7, values, 30), &mut stream);
        if seed % 2 == 0 {
            ops.retain(|op| !matches!(op.action, RegisterAction::Differs(_)));
        }

        let is_valid = |ops: &[Op]| matches!(search(ops, 100_000), Linearization::Valid(_));
        let expected = has_order(&ops, NULL, 0);
        let bounded = with_deadlines(&ops);
        assert_eq!(is_valid(&bounded), expected, "{seed}: {ops:#?}");

        let pruned = search_pruned(&ops, 100_000, UniqueValues::find(&ops).as_ref());
        assert_eq!(matches!(pruned, Linearization::Valid(_)), expected, "{seed}: {ops:#?}");
        with_deadline += u64::from(bounded != ops);
        let mut ends: Vec<u64> = ops.iter().filter_map(|op| op.ended).collect();
        ends.sort_unstable();

        for pair in ends.windows(4) {
            let whole = excerpt(&ops, pair[0], pair[3]);
            for part in [with_one_reader(whole.clone(), seed as usize % 7), whole] {
                let part: Vec<Op> = part.into_iter().map(|(_, op)| op).collect();
                assert!(is_valid(&part) || !expected, "{seed}: {pair:?} of {ops:#?}");
                refuted += u64::from(!is_valid(&part));
            }
        }
    }

    assert!(
        with_deadline > history_count / 100 && refuted > choose_size(20, 200, 200),
        "{with_deadline} with a deadline, {refuted} refuted"
    );
}

/// There is no valid order up to the end of the reported operation, but there is one up to the end before it.
#[test]
fn the_search_reports_the_first_non_linearizable_operation() {
    let mut checked = 0;
    for seed in 0..3_000 {
        let mut stream = Key::new(seed, "name").stream();
        let ops = random_history(&mut stream, 6, 3, 20);
        let ops = mutated(ops, &mut stream);
        let Linearization::Invalid(last) = search(&ops, 100_000) else { continue };
        let prefix_until = |end: u64| -> Vec<Op> {
            let cut = |op: &Op| match op.ended.filter(|ended| *ended <= end) {
                Some(_) => Some(*op),
                None if op.action.is_read_only() || op.invoked > end => None,
                None => Some(Op { ended: None, certainty: Certainty::Indeterminate, ..*op }),
            };
            ops.iter().filter_map(cut).collect()
        };

        let end = ops[last].ended.unwrap();
        assert!(!has_order(&prefix_until(end), NULL, 0), "{seed}");
        assert!(has_order(&prefix_until(end - 1), NULL, 0), "{seed}");
        checked += 1;
    }

    assert!(checked > 500, "{checked}");
}

/// Creates a long history of one key with this many concurrent clients. Some operations have no response.
fn long_history(count: usize, concurrency: u64, values: u64, unknown: u64, seed: u64) -> Vec<Op> {
    let mut stream = Key::new(seed, "long").stream();
    let mut current = NULL;
    let mut unknown_left = unknown;
    let op = |i: usize| {
        let effect_time = (i as u64 + concurrency) * 1_000;
        let mut jitter = || stream.below(concurrency * 500) * 2;
        let invoked = effect_time - jitter();
        let ended = effect_time + jitter() + 1;
        let kind = stream.below(6);
        let to = stream.below(values) as u32 + 1;
        let action = match kind {
            0..=2 => RegisterAction::Read(current),
            3 => RegisterAction::Write(to),
            4 if to != current => RegisterAction::Differs(to),
            _ => RegisterAction::Cas(current, to),
        };

        let is_unknown = unknown_left > 0 && !action.is_read_only() && stream.below(3) == 0;
        unknown_left -= u64::from(is_unknown);
        if !is_unknown || stream.below(2) == 0 {
            current = action.apply(current).unwrap();
        }

        if is_unknown {
            Op { action, invoked, ended: None, certainty: Certainty::Indeterminate }
        } else {
            Op { action, invoked, ended: Some(ended), certainty: Certainty::Definite }
        }
    };

    let mut ops: Vec<Op> = (0..count).map(op).collect();
    // All times are different.
    let mut instants: Vec<(u64, usize, bool)> = Vec::new();
    for (i, op) in ops.iter().enumerate() {
        instants.push((op.invoked, i, false));
        instants.extend(op.ended.map(|ended| (ended, i, true)));
    }

    instants.sort_unstable();
    for (index, (_, i, is_end)) in instants.into_iter().enumerate() {
        if is_end { ops[i].ended = Some(index as u64) } else { ops[i].invoked = index as u64 }
    }
    ops
}

#[test]
fn long_histories_with_many_unknown_outcomes_are_decided() {
    for (count, concurrency, unknown) in [(10_000, 5, 0), (10_000, 10, 20), (1_000, 10, 200), (1_000, 20, 5)]
    {
        for seed in 0..choose_size(1, 5, 5) {
            let result = search(&long_history(count, concurrency, 5, unknown, seed), 1_000_000);
            let case = format!("{count} operations, {concurrency} at once, {unknown} unknown, seed {seed}");
            assert!(matches!(result, Linearization::Valid(_)), "{case}: {result:?}");
        }
    }
}

/// A changed value can still have a valid order. If it has none, the search finds that.
#[test]
fn a_wrong_read_late_in_a_long_history_is_found_and_explained_in_few_operations() {
    let mut explained = 0;
    for seed in 0..20 {
        let mut ops = long_history(1_000, 5, 5, 0, seed);
        let i = (900..1_000).find(|i| matches!(ops[*i].action, RegisterAction::Read(_))).unwrap();
        let RegisterAction::Read(value) = ops[i].action else { continue };
        ops[i].action = RegisterAction::Read(value % 5 + 1);

        match search(&ops, 1_000_000) {
            Linearization::Valid(_) => {}
            Linearization::Invalid(last) => {
                let conflict = minimal_conflict(&ops, last);
                assert!(conflict.contains(&last) && conflict.len() < 20, "{seed}: {conflict:?}");
                explained += 1;
            }
            Linearization::GaveUp(_) => panic!("{seed}"),
        }
    }

    assert!(explained >= 5, "{explained}");
}

/// The reported operations have no valid order.
/// If none of them only explains where a value comes from, all of them are necessary.
#[test]
fn the_minimal_conflict_is_not_linearizable() {
    let mut total_len = 0;
    for seed in 0..2_000 {
        let mut stream = Key::new(seed, "why").stream();
        let ops = random_history(&mut stream, 7, 3, 20);
        let ops = mutated(ops, &mut stream);
        let Linearization::Invalid(last) = search(&ops, 100_000) else { continue };
        let conflict: Vec<Op> = minimal_conflict(&ops, last).into_iter().map(|i| ops[i]).collect();
        assert!(!has_order(&conflict, NULL, 0), "{seed}: {conflict:#?}");
        total_len += conflict.len();
    }

    assert!(total_len > 300, "{total_len}");
}

/// Creates a history in which each update writes a new value. About one operation reads a random value.
fn history_with_unique_values(stream: &mut Stream, count: u64) -> Vec<Op> {
    let length = 1 + stream.below(40);
    let kind_count = 4 + stream.below(4);
    let mut ops = random_history(stream, count as usize, 2, length);

    let mut current = NULL;
    for (new, op) in (1..).zip(&mut ops) {
        let seen = if stream.below(count) == 0 { stream.below(u64::from(new) + 2) as u32 } else { current };
        op.action = match stream.below(kind_count) {
            0 | 1 => RegisterAction::Read(seen),
            2 | 3 => RegisterAction::Write(new),
            4 | 5 => RegisterAction::Cas(seen, new),
            _ => RegisterAction::Cas(seen, seen),
        };
        if op.certainty == Certainty::Definite || stream.below(2) == 0 {
            current = op.action.written_value().unwrap_or(current);
        }
    }
    ops
}

#[test]
fn unique_values_get_the_verdict_and_the_misfit_of_the_search_without_a_step() {
    let mut valid = 0;
    let mut invalid = 0;
    let history_count = choose_size(1_000, 5_000, 5_000);
    for seed in 0..history_count {
        let mut ops = history_with_unique_values(&mut Key::new(seed, "unique").stream(), 1 + seed % 10);
        match check(&ops, 0) {
            Linearization::Valid(value) => {
                // The search must also accept a read of the final value.
                let action = RegisterAction::Read(value);
                ops.push(Op { action, invoked: 9_000, ended: Some(9_001), certainty: Certainty::Definite });
                assert_eq!(search(&ops, u64::MAX), Linearization::Valid(value), "{seed}: {ops:#?}");
                valid += 1;
            }
            Linearization::Invalid(misfit) => {
                assert_eq!(search(&ops, u64::MAX), Linearization::Invalid(misfit), "{seed}: {ops:#?}");
                let conflict: Vec<Op> = minimal_conflict(&ops, misfit).iter().map(|op| ops[*op]).collect();
                assert!(!has_order(&conflict, NULL, 0), "{seed}: {conflict:#?}");
                invalid += 1;
            }
            Linearization::GaveUp(_) => panic!("{seed}: {ops:#?}"),
        }
    }

    assert!(
        valid > history_count / 5 && invalid > history_count / 5,
        "{valid} with an order, {invalid} without"
    );
}

#[test]
fn a_wrong_read_after_many_concurrent_writes_is_explained_by_two_reads_and_their_writes() {
    let op =
        |action, invoked, ended| Op { action, invoked, ended: Some(ended), certainty: Certainty::Definite };
    let mut ops: Vec<Op> = (1..=40).map(|i| op(RegisterAction::Write(i as u32), i, 100 + i)).collect();
    ops.push(op(RegisterAction::Read(7), 200, 201));
    assert_eq!(check(&ops, 0), Linearization::Valid(7));

    ops.push(op(RegisterAction::Read(9), 202, 203));
    assert_eq!(check(&ops, 0), Linearization::Invalid(41));
    assert_eq!(minimal_conflict(&ops, 41), [6, 8, 40, 41]);
    assert_eq!(longest_order(&ops, 41)[39..], [6, 40]);
}
