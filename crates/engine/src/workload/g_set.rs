//! G-set: clients add elements at any node, and every node must get them (Maelstrom's g-set workload).
//!
//! It equals broadcast except for the names of the messages, and has the same judge and figures.

pub use rumormill_node::workload::g_set::{GSet, Request, Response};

pub use super::deliveries::Event;
pub use super::set_figures::Figures;
use crate::base::id::Members;
use crate::base::rng::Key;
use crate::base::value::{Value, ValueList};
use crate::workload::deliveries::PropagationLog;
use crate::workload::load::Load;
use crate::workload::recovery::RecoveryPlan;
use crate::workload::set::{self, SetWorkload};
use crate::workload::set_figures;
use crate::workload::{
    EntryOf, Figure, Judged, Operation, ReadOrWrite, RunContext, RunFigures, Synopsis, Verdict, Workload,
};

impl Workload for GSet {
    const IS_IN_MAELSTROM: bool = true;
    const ERRORS_ARE_UNKNOWN: bool = true;
    const NAME: &'static str = "g-set";
    const ABOUT: &'static str =
        "clients add elements to a set that only grows; every node must get all of them";
    const METRICS: &'static [Figure] = set_figures::METRICS;
    const ANNOUNCED: &'static [&'static str] = set_figures::ANNOUNCED;
    // A value that an earlier read has shown must not vanish.
    const KEEPS_EARLIER_ANSWERS: bool = true;
    type Config = Load;
    type Witness = PropagationLog;
    type Figures = Figures;

    /// Draws adds and reads with equal probability. The added elements are 0, 1, 2, and so on.
    fn draw(load: &Load, members: &Members, clients: u32, key: Key) -> Vec<Operation<Request>> {
        let mut next_element = 0;
        load.draw(members, clients, key, |stream| match stream.below(2) {
            0 => {
                let element = Value::from(next_element);
                next_element += 1;
                (Request::Add { element }, ReadOrWrite::Changes)
            }
            _ => (Request::Read, ReadOrWrite::Reads),
        })
    }

    fn recovery_plan(_: &Load, history: &[EntryOf<Self>]) -> Option<RecoveryPlan<Request, Response>> {
        let added = history.iter().filter_map(|entry| Self::added_value(&entry.request));
        Some(RecoveryPlan::writing(added, |element| Request::Add { element }))
    }

    fn final_request() -> Option<Request> {
        Some(Request::Read)
    }

    fn ignores_late_response(_: ReadOrWrite) -> bool {
        false
    }

    fn added_value_mut(request: &mut Request) -> Option<&mut Value> {
        if let Request::Add { element } = request { Some(element) } else { None }
    }

    fn synopsis(run: &RunFigures<'_>) -> Synopsis {
        super::set::synopsis(run)
    }

    fn witness(members: &Members) -> PropagationLog {
        PropagationLog::new(members)
    }

    fn judge(history: &[EntryOf<Self>], log: &PropagationLog, context: &RunContext<'_>) -> Judged<Figures> {
        set::judge::<Self>(history, log, context, None)
    }

    fn judge_for(
        _: &Load,
        history: &[EntryOf<Self>],
        log: &PropagationLog,
        context: &RunContext<'_>,
        figures: &[&str],
    ) -> Judged<Figures> {
        set::judge::<Self>(history, log, context, Some(figures))
    }

    fn verdict(
        _: &Load,
        history: &[EntryOf<Self>],
        log: &PropagationLog,
        context: &RunContext<'_>,
    ) -> Verdict {
        set::verdict::<Self>(history, log, context)
    }
}

impl SetWorkload for GSet {
    fn added_value(request: &Request) -> Option<&Value> {
        if let Request::Add { element } = request { Some(element) } else { None }
    }

    fn read_values(response: &Response) -> Option<&ValueList> {
        if let Response::ReadOk { value } = response { Some(value) } else { None }
    }
}

#[cfg(test)]
mod tests {
    use test_size::choose_size;

    use super::*;
    use crate::base::rng::Stream;
    use crate::base::time::Span;
    use crate::workload::set_full::tests::{SetRequest, story};
    use crate::workload::{EventCollector as _, Metric, Outcome, Phase};

    type Entry = crate::workload::Entry<SetRequest, ValueList>;

    /// Judges a story as a g-set history.
    fn judge_story(nodes: u32, text: &str) -> Judged<Figures> {
        let members = Members::all(nodes);
        let story = story(text);
        let history = story.history(
            (|element| Request::Add { element }, Response::AddOk),
            (Request::Read, |value| Response::ReadOk { value }),
        );

        let mut log = GSet::witness(&members);
        log.leave_out(&story.gone_nodes());
        for (time, node, value) in &story.holders {
            log.see(*time, *node, &Event::Delivered { value: value.clone(), hops: 0 });
        }

        GSet::judge(&history, &log, &story.run_context(&members))
    }

    /// Returns Maelstrom's verdict, the strict verdict, and the problems of a story.
    fn verdicts(nodes: u32, text: &str) -> (Verdict, Verdict, Vec<String>) {
        let judged = judge_story(nodes, text);
        (judged.maelstrom, judged.strict, judged.problems.into_iter().map(|problem| problem.text).collect())
    }

    #[test]
    fn the_rules_of_broadcast_apply() {
        let story = |values: &str| {
            format!(
                "10ms add 1 n0 ok 12ms
                 20ms add 2 n0 info 5.02s
                 30s read n0 ok 30s {values} final
                 30s read n1 ok 30s {values} final"
            )
        };

        assert_eq!(verdicts(2, &story("[1]")), (Verdict::Pass, Verdict::Pass, vec![]));
        assert_eq!(verdicts(2, &story("[1 2]")), (Verdict::Pass, Verdict::Pass, vec![]));
        for (values, reason) in [
            ("[]", "n0 acknowledged value 1, but no read of n0, n1 ever showed it"),
            ("[1 1]", "a read of n0 shows value 1 twice"),
            ("[1 9]", "a read of n0 shows value 9, which no client sent"),
        ] {
            let (_, strict, problems) = verdicts(2, &story(values));
            assert_eq!((strict, problems[0].as_str()), (Verdict::Fail, reason));
        }

        let silent = verdicts(3, &story("[1]"));
        assert_eq!(silent.2, ["n2 did not answer its final read"]);
        let nothing_read = verdicts(0, "10ms add 1 n0 ok 12ms");
        assert_eq!((nothing_read.0, nothing_read.1), (Verdict::Unknown, Verdict::Pass));
    }

    #[test]
    fn a_value_that_a_read_showed_does_not_vanish() {
        // No client received an acknowledgement for value 2.
        let story = |values: &str, finals: [&str; 2]| {
            format!(
                "10ms add 1 n0 ok 12ms
                 20ms add 2 n0 info 5.02s
                 6s read n0 ok 6.001s {values}
                 30s read n0 ok 30s {} final
                 30.1s read n1 ok 30.1s {} final",
                finals[0], finals[1]
            )
        };

        for finals in [["[1]", "[1]"], ["[1 2]", "[1 2]"]] {
            assert_eq!(verdicts(2, &story("[1]", finals)).1, Verdict::Pass, "{finals:?}");
        }

        assert_eq!(verdicts(2, &story("[1 2]", ["[1 2]", "[1 2]"])), (Verdict::Pass, Verdict::Pass, vec![]));
        for (values, finals, lacking, reader, verdict) in [
            ("[1 2]", ["[1]", "[1]"], "n0, n1", "n0 at 6.00 s", Verdict::Fail),
            ("[1 2]", ["[1 2]", "[1]"], "n1", "n0 at 6.00 s", Verdict::Fail),
            ("[1]", ["[1 2]", "[1]"], "n1", "n0 at 30.00 s", Verdict::Fail),
            // Maelstrom's verdict depends on which node is read last.
            ("[1]", ["[1]", "[1 2]"], "n0", "n1 at 30.10 s", Verdict::Pass),
        ] {
            let reason = if finals == ["[1]", "[1]"] {
                "had shown it; a value that was shown must not vanish"
            } else {
                "shows it; a value that was shown must reach all nodes"
            };
            let text = format!(
                "value 2 is not in the final read of {lacking}, but a read of {reader} {reason}, even if it was never acknowledged"
            );
            assert_eq!(verdicts(2, &story(values, finals)), (verdict, Verdict::Fail, vec![text]));
        }
    }

    #[test]
    fn a_value_that_only_a_lost_disk_had_may_vanish() {
        let verdict_after = |events: &str| {
            let story = format!(
                "10ms add 1 n0 ok 12ms
                 20ms add 2 n0 info 5.02s
                 21ms has 2 n0
                 6s read n0 ok 6.001s [1 2]
                 {events}
                 30s read n0 ok 30s [1] final
                 30s read n1 ok 30s [1] final"
            );
            verdicts(2, &story).1
        };

        assert_eq!(verdict_after("7s wipe n0"), Verdict::Pass);
        assert_eq!(verdict_after("7s wipe n1"), Verdict::Fail);
        assert_eq!(verdict_after("6.5s has 2 n1\n7s wipe n0"), Verdict::Fail);
        assert_eq!(verdict_after("grace 2s\n7s wipe n0"), Verdict::Pass);
    }

    #[test]
    fn a_rejected_value_is_in_no_read() {
        let story = "10ms add 1 n0 ok 12ms
                     20ms add 2 n0 rejected 22ms
                     30s read n0 ok 30s [1 2] final";
        let text = "a read of n0 at 30.00 s shows value 2, but n0 had rejected it with error 11, which means that the value was not and will \
                    not be added; answer with error 13 if that is unknown";
        assert_eq!(verdicts(1, story), (Verdict::Pass, Verdict::Fail, vec![text.to_owned()]));
        assert_eq!(verdicts(1, &story.replace("[1 2]", "[1]")), (Verdict::Pass, Verdict::Pass, vec![]));
    }

    /// Creates a story of two nodes with up to four adds. In about half of the stories some reads are wrong.
    fn random_story(stream: &mut Stream) -> String {
        let mut story = String::new();
        let mut added: Vec<u64> = Vec::new();
        let adds = 1 + stream.below(4);
        let is_wrong = stream.below(2) == 0;
        let read = |added: &[u64], prefix: &str, stream: &mut Stream| {
            let mut values = added.to_vec();
            if is_wrong && stream.below(3) == 0 {
                match stream.below(3) {
                    0 if !values.is_empty() => _ = values.pop(),
                    1 if !values.is_empty() => values.push(values[0]),
                    _ => values.push(stream.below(adds + 1)),
                }
            }

            let values: Vec<String> = values.iter().map(u64::to_string).collect();
            format!("{prefix} [{}]", values.join(" "))
        };

        for value in 0..adds {
            let time = 1 + 10 * value;
            let node = stream.below(2);
            let outcome = ["ok", "ok", "info", "rejected"][stream.below(4) as usize];
            story += &format!("{time}s add {value} n{node} {outcome} {}s\n", time + 1);
            if outcome == "ok" || (outcome == "info" && stream.below(2) == 0) {
                added.push(value);
            }

            let line = format!("{}s read n{} ok {}s", time + 3, stream.below(2), time + 4);
            story += &(read(&added, &line, stream) + "\n");
        }

        for node in 0..2 {
            let line = format!("{}s read n{node} ok {}s", 100 + node, 100 + node);
            story += &(read(&added, &line, stream) + " final\n");
        }
        story
    }

    /// Reference checker: the set only grows, and is the same on all nodes in the end.
    fn is_correct(text: &str) -> bool {
        let (reads, adds): (Vec<_>, Vec<_>) =
            story(text).entries.into_iter().partition(|entry| entry.request == SetRequest::Read);
        let is_valid_read = |read: &Entry| {
            let Outcome::Ok(values) = &read.outcome else { return false };
            values.iter().all(|value| {
                let is_source = |add: &Entry| {
                    add.request == SetRequest::Add(value.clone()) && add.invoked < read.completed
                };
                adds.iter().any(is_source) && values.iter().filter(|other| *other == value).count() == 1
            })
        };

        let is_consistent = |add: &Entry| {
            let SetRequest::Add(value) = &add.request else { return false };
            let shows_value =
                |read: &Entry| matches!(&read.outcome, Outcome::Ok(values) if values.contains(value));
            let is_shown = reads.iter().any(shows_value);
            let is_in_all_finals = reads.iter().filter(|read| read.phase == Phase::Final).all(shows_value);

            match &add.outcome {
                Outcome::Fail(_) => !is_shown,
                Outcome::Ok(_) => is_in_all_finals,
                _ => !is_shown || is_in_all_finals,
            }
        };

        adds.iter().all(is_consistent) && reads.iter().all(is_valid_read)
    }

    #[test]
    fn the_judge_agrees_with_the_reference_checker() {
        let mut valid = 0;
        let mut invalid = 0;
        let count = choose_size(600, 3_000, 30_000);
        for seed in 0..count {
            let story = random_story(&mut Key::new(seed, "sets").stream());
            let (_, strict, problems) = verdicts(2, &story);
            assert_eq!(strict != Verdict::Fail, is_correct(&story), "{problems:?}\n{story}");
            *if strict == Verdict::Fail { &mut invalid } else { &mut valid } += 1;
        }
        assert!(valid > count / 3 && invalid > count / 6, "{valid} right, {invalid} wrong");
    }

    #[test]
    fn wiping_the_only_copy_excuses_a_lost_value() {
        let story = "10ms add 1 n0 ok 12ms
                     10ms has 1 n0
                     20ms wipe n0
                     30s read n0 ok 30s [] final";
        assert_eq!(verdicts(1, story), (Verdict::Fail, Verdict::Pass, vec![]));
    }

    /// Returns the strict verdict if n1 acknowledges value 1 at 12 ms, and no final read shows it.
    fn verdict_if_missing(events: &str) -> Verdict {
        let story = format!("10ms add 1 n1 ok 12ms\n {events}\n 30s read n1 ok 30s [] final");
        verdicts(2, &format!("{story}\n 30s read n0 ok 30s [] final")).1
    }

    #[test]
    fn only_a_wipe_of_the_sole_holder_excuses_a_loss() {
        assert_eq!(verdict_if_missing("11ms has 1 n1\n 20ms wipe n1"), Verdict::Pass);
        assert_eq!(verdict_if_missing("11ms has 1 n1\n 20ms wipe n1\n 21ms has 1 n0"), Verdict::Pass);
        assert_eq!(verdict_if_missing("11ms has 1 n1\n 15ms has 1 n0\n 20ms wipe n1"), Verdict::Fail);
        assert_eq!(verdict_if_missing("11ms has 1 n1\n 20ms wipe n0"), Verdict::Fail);
        let between = "10ms has 1 n1\n 11ms wipe n1";
        assert_eq!(verdict_if_missing(between), Verdict::Fail, "it was acknowledged after the wipe");
    }

    /// Returns the strict verdict if n0 shows value 1 and is gone at 10 s, and then n1 and n2 lack the value.
    /// The add of the value ends with `outcome`.
    fn verdict_after_departure(outcome: &str, events: &str) -> Verdict {
        let story = format!(
            "10ms add 1 n0 {outcome}
             20ms add 2 n1 ok 22ms
             6s read n0 ok 6s [1]
             {events}
             10s gone n0
             30s read n1 ok 30s [2] final
             30s read n2 ok 30s [2] final"
        );
        verdicts(3, &story).1
    }

    #[test]
    fn a_gone_node_excuses_a_loss_only_if_every_other_holder_went_down() {
        let everywhere = "11ms has 1 n0\n 1s has 1 n1\n 2s has 1 n2";
        for (holders, outages, expected) in [
            ("11ms has 1 n0", "", Verdict::Pass),
            ("11ms has 1 n0\n 1s has 1 n1", "15s crash n1", Verdict::Pass),
            (everywhere, "15s crash n1\n 16s wipe n2", Verdict::Pass),
            (everywhere, "", Verdict::Fail),
            (everywhere, "15s crash n2", Verdict::Fail),
            (everywhere, "500ms crash n1\n 15s crash n2", Verdict::Fail),
            ("11ms has 1 n0\n 1s has 1 n1", "15s crash n2", Verdict::Fail),
            ("11ms has 1 n1\n 12ms has 1 n0", "", Verdict::Fail),
            ("11ms has 1 n1\n 12ms has 1 n0", "15s crash n1", Verdict::Pass),
        ] {
            for outcome in ["ok 12ms", "info 5.01s"] {
                let events = format!("{holders}\n{outages}");
                assert_eq!(verdict_after_departure(outcome, &events), expected, "{outcome}: {events}");
            }
        }
    }

    /// n1 may have forwarded its read to n0.
    #[test]
    fn only_an_event_proves_that_a_survivor_had_the_value_of_a_gone_node() {
        let read = "7s read n1 ok 7s [1]";
        assert_eq!(verdict_after_departure("ok 12ms", read), Verdict::Pass);
        assert_eq!(verdict_after_departure("ok 12ms", &format!("1s has 1 n1\n {read}")), Verdict::Fail);
    }

    #[test]
    fn an_add_that_was_not_acknowledged_may_be_missing() {
        for outcome in ["info 5.02s", "fail 21ms", "open 20ms"] {
            let story =
                format!("10ms add 1 n0 ok 12ms\n 20ms add 2 n0 {outcome}\n 30s read n0 ok 30s [1] final");
            assert_eq!(verdicts(1, &story).1, Verdict::Pass, "{outcome}");
        }
    }

    #[test]
    fn only_final_reads_must_show_everything() {
        let story = "10ms add 1 n0 ok 12ms
                     20ms read n1 ok 21ms []
                     30s read n0 ok 30s [1] final
                     30s read n1 ok 30s [1] final";
        assert_eq!(verdicts(2, story), (Verdict::Pass, Verdict::Pass, vec![]));
        let only_in_the_storm = "10ms add 1 n0 ok 12ms\n 20ms read n0 ok 21ms [1]";
        assert_eq!(verdicts(1, only_in_the_storm).2, ["n0 did not answer its final read"]);
    }

    #[test]
    fn latencies_use_the_times_of_the_history() {
        let latency = |text: &str| {
            let metrics = judge_story(1, text).metrics;
            metrics.into_iter().find(|(name, _)| *name == "stable_latency_max").unwrap().1
        };

        let fresh = "60ms read n0 ok 90ms [1]";
        let stale = "20ms read n0 ok 50ms []";
        let acknowledged = format!("10ms add 1 n0 ok 14ms\n {stale}\n {fresh}");
        assert_eq!(latency(&acknowledged), Metric::Span(Span::from_millis(6)), "20 ms less 14 ms");

        let read = "10ms add 1 n0 info 5.01s\n 60ms read n0 ok 70ms [1]\n 80ms read n0 ok 81ms []";
        let read = format!("{read}\n 90ms read n0 ok 91ms [1]");
        assert_eq!(latency(&read), Metric::Span(Span::from_millis(10)), "80 ms less 70 ms");
        let shown_before_it_was_answered = "10ms add 1 n0 ok 40ms\n 20ms read n0 ok 30ms [1] final";
        assert_eq!(verdicts(1, shown_before_it_was_answered).1, Verdict::Pass, "the value was not invented");
    }

    #[test]
    fn values_that_survived_only_on_disk_are_reported() {
        let story = "10ms add 1 n0 ok 12ms
                     11ms has 1 n0
                     20ms has 1 n1
                     30s read n0 ok 30s [1] final
                     30s read n1 ok 30s [1] final";

        let report = |crash: &str| {
            let judged = judge_story(2, &format!("{story}\n{crash}"));
            let kept = judged.metrics.into_iter().find(|(name, _)| *name == "kept").unwrap().1;
            (kept, judged.rows.iter().find(|(label, _)| *label == "values").unwrap().1.clone())
        };

        let kept = "1 sent, 1 acknowledged, 0 lost, 1 survived a crash only on a disk";
        assert_eq!(report("15ms crash n0"), (Metric::Count(1), kept.to_owned()));
        let not_kept = (Metric::Count(0), "1 sent, 1 acknowledged, 0 lost".to_owned());
        assert_eq!(report(""), not_kept);
        assert_eq!(report("21ms crash n0"), not_kept, "n1 had it by then");
    }

    #[test]
    fn elements_count_up_from_0_and_only_adds_change_anything() {
        let load = Load { rate: 100.0, time_limit: Span::from_secs(10), ..Load::default() };
        let mut next = 0;
        let operations = GSet::draw(&load, &Members::all(5), 5, Key::new(1, "load"));
        for operation in &operations {
            assert_eq!(operation.effect == ReadOrWrite::Reads, GSet::is_read(&operation.request));
            assert_eq!(operation.effect == ReadOrWrite::Reads, GSet::function(&operation.request) == "read");
            if let Request::Add { element } = &operation.request {
                assert_eq!(*element, Value::from(next));
                next += 1;
            }
        }

        assert_eq!(GSet::final_request(), Some(Request::Read));
        let share = next as f64 / operations.len() as f64;
        assert!((0.45..0.55).contains(&share), "{share}");
    }
}
