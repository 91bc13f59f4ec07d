//! The driver, with made-up events in place of a simulator.

use super::aftermath::Interruptions;
use super::driver::{Driver, Reaction};
use super::effect::Absence;
use super::*;
use crate::base::id::{Members, NodeSet};
use crate::sim::TraceEvent;
use crate::sim::fault::scope::FaultScope;
use crate::sim::step::tests::{APPS, DB, at, list_events, new_finder, segment};

const LENGTH: Span = Span::from_millis(30);

fn at_step(kind: &str, number: u32) -> Cue {
    Cue::At(Anchor { task: "add".to_owned(), repetition: None, step: Some(kind.to_owned()), number })
}

fn kill(cue: Cue, target: Target) -> Line {
    Line::new(cue, Effect::Absence(Absence::Kill), target, LENGTH)
}

fn to_script(rest: Rest, rounds: Vec<Vec<Line>>) -> Script {
    Script {
        rounds: rounds.into_iter().map(|lines| Round { rest, lines }).collect(),
        period: Time::ZERO..at(2_000),
        patience: Span::from_millis(250),
        replicas: APPS.into(),
    }
}

/// Returns the events of a write every 100 ms, at each app in turn.
fn list_load(count: usize) -> Vec<(Time, TraceEvent<'static>)> {
    (0..count).flat_map(|index| list_events(index, APPS[index % 2], 100 * (index as u64 + 1))).collect()
}

/// Drives scripts as the simulator does, and returns the millisecond and the nodes of each fault.
fn play(scripts: Vec<Script>, events: &[(Time, TraceEvent<'_>)]) -> Vec<(u64, String)> {
    let members = Members::all(3);
    let mut driver =
        Driver::new(scripts, new_finder(), members.clone(), FaultScope::all(&members), 0).with_interruptions(
            Interruptions { effects: vec![(Effect::Absence(Absence::Kill), LENGTH)], usual_tasks: None },
        );

    let mut faults = Vec::new();
    let mut act_until = |driver: &mut Driver, latest: Time, next: Time| {
        while driver.due() <= next {
            assert!(driver.due() > latest, "nothing is due before the latest event");
            if let Some(Reaction::Fault(fault)) = driver.act(driver.due()) {
                faults.push(fault);
            }
        }
    };

    let mut latest = Time::ZERO;
    for (now, event) in events {
        act_until(&mut driver, latest, *now);
        driver.see(*now, event);
        latest = *now;
    }

    act_until(&mut driver, latest, at(10_000));

    let describe =
        |fault: &Fault| (fault.at.since(Time::ZERO).as_millis(), fault.hosts().unwrap().to_string());
    faults.iter().map(describe).collect()
}

fn faults<const N: usize>(list: [(u64, &str); N]) -> Vec<(u64, String)> {
    list.map(|(millis, nodes)| (millis, nodes.to_owned())).into()
}

#[test]
fn each_round_waits_for_its_step_and_for_a_recovery_at_two_nodes() {
    let rounds = [1, 2].map(|number| vec![kill(at_step("db receives from app", number), Target::Actor)]);
    let script = to_script(Rest::UntilRecovery(Span::ZERO), rounds.into());
    assert_eq!(play(vec![script], &list_load(8)), faults([(102, "n0"), (404, "n0")]));
}

#[test]
fn a_system_that_does_not_recover_gets_no_further_fault() {
    let round = vec![kill(at_step("db receives from app", 1), Target::Actor)];
    let mut events = list_load(8);
    events.retain(|(_, event)| !matches!(event, TraceEvent::Response(..)));
    let script = to_script(Rest::UntilRecovery(Span::ZERO), vec![round; 3]);
    assert_eq!(play(vec![script], &events), faults([(102, "n0")]));
}

#[test]
fn steps_that_never_come_do_not_keep_the_others_waiting() {
    let mut rounds = vec![vec![kill(at_step("db receives from app", 9), Target::Actor)]; 6];
    rounds.push(vec![kill(at_step("app receives from db", 1), Target::Sender)]);
    assert_eq!(play(vec![to_script(Rest::For(Span::ZERO), rounds)], &list_load(8)), faults([(303, "n0")]));
}

#[test]
fn a_given_fault_follows_its_step_to_another_node_of_the_role() {
    let effect = Effect::Given { fault: FaultKind::Pause(NodeSet::from_nodes([APPS[1]])), stand_in: APPS[1] };
    let line = Line::new(at_step("app receives from db", 2), effect, Target::Actor, LENGTH);
    assert_eq!(
        play(vec![to_script(Rest::For(Span::ZERO), vec![vec![line]])], &list_load(1)),
        faults([(106, "n1")])
    );
}

#[test]
fn the_next_leader_goes_when_the_last_one_returns() {
    let events: Vec<_> = (1..9).map(|millis| (at(millis), segment(APPS[0], DB, millis - 1))).collect();
    let chain = vec![kill(Cue::End, Target::Node(APPS[0])), kill(Cue::End, Target::Leader)];
    let script = to_script(Rest::For(Span::from_millis(10)), vec![chain]);
    assert_eq!(play(vec![script], &events), faults([(10, "n1"), (40, "n2")]));
}

#[test]
fn a_restart_is_watched_whole_and_then_interrupted_at_each_step_that_it_had() {
    let mut events = Vec::new();
    for millis in [0, 200] {
        events.push((at(millis + 131), TraceEvent::Start(DB, 1)));
        events.push((at(millis + 135), TraceEvent::Sync { node: DB, blocks: true }));
        events.push((at(millis + 137), TraceEvent::Synced { node: DB, blocks: true }));
    }

    let mut interrupted_at = Vec::new();
    for index in 0..3 {
        let observed = Cue::Observed(Interruption { task: "restart of db".to_owned(), index, order: 0 });
        let round = vec![kill(Cue::Now, Target::Node(DB)), kill(observed, Target::Actor)];
        let fired = play(vec![to_script(Rest::For(Span::from_millis(100)), vec![round; 2])], &events);
        assert_eq!(fired[..2], faults([(100, "n0"), (230, "n0")]));
        interrupted_at.push(fired[2].0);
    }

    interrupted_at.sort_unstable();
    assert_eq!(interrupted_at, [331, 335, 337]);
}

#[test]
fn no_round_plays_before_those_in_front_of_a_barrier_have_played_or_waited_in_vain() {
    let [late, never, early] =
        [("app receives from db", 2), ("db receives from app", 9), ("app receives from client", 1)]
            .map(|(kind, number)| vec![kill(at_step(kind, number), Target::Actor)]);
    let script = to_script(Rest::For(Span::ZERO), vec![late, never, Vec::new(), early]);
    assert_eq!(play(vec![script], &list_load(8)), faults([(106, "n1"), (701, "n1")]));
}

#[test]
fn the_power_fails_only_after_a_response_that_no_sync_has_covered_and_beside_other_scripts() {
    let line =
        Line::new(Cue::Marked { mark: Mark::Unsynced, number: 1 }, Effect::PowerLoss, Target::Actor, LENGTH);
    let other = vec![kill(at_step("app receives from client", 1), Target::Actor)];
    let scripts = [vec![line], other].map(|lines| to_script(Rest::For(Span::ZERO), vec![lines]));
    let mut events = list_load(2);
    events.retain(|(now, event)| !matches!(event, TraceEvent::Synced { .. }) || *now < at(200));
    assert_eq!(play(scripts.into(), &events), faults([(101, "n1"), (207, "n0")]));
}
