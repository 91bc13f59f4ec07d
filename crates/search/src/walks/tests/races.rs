//! Races, and the scenarios that rule them out.

use super::super::style::Style;
use super::*;

/// Returns those of 40 batches whose first drawn walk is a race, for nodes with heartbeats.
fn list_races(changes: &Value) -> Vec<Walks> {
    let mut batches: Vec<_> = (0..40).map(|seed| to_walks(seed, changes)).collect();
    for walks in &mut batches {
        walks.habits.talks_when_idle = true;
    }
    let draw_style = |walks: &Walks| Style::draw(walks, &mut Key::new(walks.scenario.seed, "walk").stream());
    batches.retain(|walks| draw_style(walks).race.is_some());
    batches
}

#[test]
fn an_idle_walk_has_no_request_and_no_fault_and_notices_heartbeats() {
    let walks = to_walks(0, &json!({}));
    let mut walker = Walker::new(&walks, Key::new(0, "walk"), Guide::Idle);
    of::<Pinger>().trials(&walks.scenario).screen_walk(&mut walker).unwrap();
    let (walk, _) = walker.finish();
    assert!(walk.has_idle_talk && walk.count_faults() == 0 && walk.requests.is_empty());
}

#[test]
fn races_lose_and_delay_messages_and_their_scenarios_have_the_same_inputs() {
    let mut kinds = BTreeSet::new();
    for walks in list_races(&json!({})).iter().take(6) {
        let (scenario, mut walked) = walk_once(walks);
        kinds.extend(scenario.deviations.iter().map(Deviation::kind));
        kinds.extend(scenario.faults.iter().map(|fault| fault.fault.name()));
        of::<Pinger>().run(&scenario, None, None);

        let end = scenario.operations.unwrap().last().unwrap().at;
        walked.retain(|(at, ..)| *at < end);
        assert_eq!(walked, INPUTS.take()[..walked.len()], "seed {}", scenario.seed);
    }
    assert!(["lose", "delay", "partition", "crash"].iter().all(|kind| kinds.contains(kind)), "{kinds:?}");
}

#[test]
fn races_have_only_the_faults_that_the_scenario_allows() {
    let with_kinds = |kinds: &[&str]| json!({ "nemesis": { "kinds": kinds, "interval": "500ms" } });
    assert!(list_races(&with_kinds(&["crash", "pause"])).is_empty());

    let races = list_races(&with_kinds(&["slow"]));
    assert!(!races.is_empty());
    for walks in races.iter().take(6) {
        let (scenario, _) = walk_once(walks);
        assert!(scenario.deviations.iter().all(|deviation| deviation.kind() == "delay"));
        assert!(scenario.faults.iter().all(|fault| matches!(fault.fault, FaultKind::Link(_))));
    }
}
