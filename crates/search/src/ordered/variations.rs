//! Runs that are close to a saved order. A change of the nodes may only hide the bug from that list, because
//! they now send further messages, or draw other random numbers.
//!
//! A variation has no kind of fault and no request that the list lacks. So a right node passes all of them.

use std::collections::BTreeSet;

use rumormill_engine::base::rng::{Key, Stream};
use rumormill_engine::base::time::{Span, Time};
use rumormill_engine::scenario::Scenario;
use rumormill_engine::sim::order::player::Fate;
use rumormill_engine::sim::order::{Action, OrderedStep};

use super::MAX_LENGTH;
use super::screening::{Ending, LeanPlayer, LeanRuns, Outcome};
use super::walk::Walk;
use crate::plan::loads::find_time_limit;
use crate::protocol::Protocol;

/// Maximum number of variations of one list, and of their inputs together.
pub(super) const MAX_VARIATIONS: u64 = 200;
const MAX_INPUTS: u64 = 10_000;

/// The time that the steps of a variation may take, however short the list is.
const MIN_LENGTH: Span = Span::from_secs(1);

/// The number of variations that share the random numbers of their nodes.
const VARIATIONS_PER_SEED: u64 = 8;

/// Maximum number of further deliveries before one step of the list.
const MAX_FURTHER_DELIVERIES: u32 = 32;

/// The id of the first of them in a run. It is above those of all steps.
const FIRST_FURTHER_ID: u32 = 2_000_000;

/// Screens variations of a scenario with an order. Passes each to `see`, as a scenario if it looks wrong,
/// until that returns false.
pub(crate) fn screen_variations(
    protocol: &dyn Protocol,
    saved: &Scenario,
    see: &mut dyn FnMut(Option<Scenario>) -> bool,
) {
    // The steps may take longer than they did, but a short outage must not become a long one.
    let length = find_time_limit(saved).unwrap_or(MAX_LENGTH);
    let max_length = (length + length).max(MIN_LENGTH).min(length.max(MAX_LENGTH));

    let mut input_count = 0;
    for group in 0..MAX_VARIATIONS / VARIATIONS_PER_SEED {
        let scenario = Scenario { seed: saved.seed.wrapping_add(group), ..saved.clone() };
        let mut runs = LeanRuns::new(protocol, &scenario);
        for number in 0..VARIATIONS_PER_SEED {
            let key = Key::new(scenario.seed, "varied").with(number);
            let Some(run) = runs.run(Ending::Calm, &mut |player| {
                player.deadline_nanos = (player.now() + max_length).as_nanos();
                vary(player, &saved.order, number, key);
            }) else {
                return;
            };

            input_count += run.input_count;
            let suspect = matches!(run.outcome, Outcome::Suspect(_)).then(|| runs.to_scenario(&run.record));
            if !see(suspect) || input_count > MAX_INPUTS {
                return;
            }
        }
    }
}

/// Plays the variation of a list that has this number among those of its seed.
///
/// The first is the list itself, whose steps may take longer than they did. The second also delivers the
/// messages of types that the list does not know. The others deliver any message now and then, and go on with
/// random steps.
fn vary(player: &mut LeanPlayer<'_, '_>, steps: &[OrderedStep], number: u64, key: Key) {
    let known_types: BTreeSet<&str> = steps.iter().filter_map(find_type).collect();
    let rng = &mut key.stream();
    let percent = if number < 2 { 0 } else { rng.pick_one(&[0, 10, 40]) };
    player.records_names = true;

    let mut next_id = FIRST_FURTHER_ID;
    let mut rest = steps;
    while !rest.is_empty() && player.has_time_for_step() {
        player.play_first(&mut rest, &mut Vec::new());
        for _ in 0..if number > 0 { MAX_FURTHER_DELIVERIES } else { 0 } {
            let Some(index) = choose_delivery(player, &known_types, percent, rng) else { break };
            player.move_message(next_id, index, Fate::Delivery);
            next_id += 1;
        }
    }

    if number >= 2 {
        let rest = Time::from_nanos(player.deadline_nanos).since(player.now());
        Walk::after_steps(steps, rest, key.with(1)).take_steps(player);
    }
}

fn find_type(step: &OrderedStep) -> Option<&str> {
    let (Action::Deliver(name) | Action::Copy(name) | Action::Lose(name)) = &step.action else { return None };
    name.type_name.as_deref()
}

/// Returns a pending message of a new type, or else with this chance a random one.
fn choose_delivery(
    player: &LeanPlayer<'_, '_>,
    known_types: &BTreeSet<&str>,
    percent: u64,
    rng: &mut Stream,
) -> Option<usize> {
    let messages = &player.pending.messages;
    if messages.is_empty() || !player.has_time_for_step() {
        return None;
    }

    let of_new_type = messages.iter().position(|it| !known_types.contains(player.host.name_message(it.slot)));
    of_new_type.or_else(|| (rng.below(100) < percent).then(|| rng.below(messages.len() as u64) as usize))
}
