//! The requests `calc_fanout` and `simulate_gossip`, which a broadcast node under `serve` answers in addition
//! to its workload.
//!
//! Both concern a hypothetical cluster that the request describes.
//! A node has only one thread, so requests are limited to about a second of work.

use rumormill_epidemic::exact::Work;
use rumormill_epidemic::min_fanout::{Criterion, MinFanout, min_fanout_within};
use rumormill_epidemic::{Mode, NoAnswer, Sender, Setting, answer_within, formula, monte_carlo};
use rumormill_node::ratio::Chance;
use rumormill_node::stdio::ExtraRequestHandler;
use rumormill_node::wire::encoded;
use serde::Serialize;
use serde_json::{Map, Value};

use super::probability_format::{method_and_bound, target_chance};

/// Maximum number of nodes in a request.
const MAX_REQUEST_NODES: u64 = 1_000_000;
/// Maximum number of rounds, and of trials, in a request.
const MAX_REQUEST_ROUNDS: u64 = 1_000_000;
/// Maximum number of pushes in all trials of a request together.
const MAX_REQUEST_PUSHES: u128 = 20_000_000;
/// Maximum number of multiplications for one exact answer.
/// At this limit, a request takes a few tenths of a second.
const MAX_REQUEST_WORK: u64 = 100_000_000;

/// Request type: computes the smallest fanout for a target probability.
const CALC_FANOUT: &str = "calc_fanout";
/// Request type: simulates the spread of a rumour.
const SIMULATE_GOSSIP: &str = "simulate_gossip";

/// The handler for both requests.
#[derive(Clone, Copy, Debug)]
pub(super) struct FanoutRequests;

/// The body of a response.
#[derive(Debug, Serialize)]
#[serde(rename_all = "snake_case")]
pub(super) enum Response {
    CalcFanoutOk {
        min_fanout: Option<u64>,
        miss_prob: Option<f64>,
        #[serde(skip_serializing_if = "Option::is_none")]
        reason: Option<String>,
        exact: ExactResults,
    },
    SimulateGossipOk {
        delivery_rate: f64,
        avg_rounds_to_all: Option<f64>,
        atomic_rate: f64,
        trials_reached_all: u64,
        p50: Option<u32>,
        p90: Option<u32>,
        p99: Option<u32>,
        max: Option<u32>,
        delivery_rate_error: Option<f64>,
        avg_rounds_to_all_error: Option<f64>,
        atomic_rate_error: Option<f64>,
        trials: u64,
        seed: u64,
    },
}

/// Exact results for the two push protocols, next to those of the textbook formula.
#[derive(Debug, Serialize)]
pub(super) struct ExactResults {
    #[serde(flatten)]
    push: ModeResults,
    push_once: ModeResults,
}

/// Exact results of one protocol: how it performs with the response's `min_fanout`, and its own smallest
/// fanouts for the target.
#[derive(Debug, Default, Serialize)]
struct ModeResults {
    per_node_miss: Option<f64>,
    p_not_all: Option<f64>,
    expected_messages: Option<f64>,
    min_fanout_per_node: Option<u64>,
    min_fanout_atomic: Option<u64>,
    method: Option<&'static str>,
    #[serde(skip_serializing_if = "Option::is_none")]
    reason: Option<String>,
}

impl ExtraRequestHandler for FanoutRequests {
    fn knows(&self, tag: &str) -> bool {
        [CALC_FANOUT, SIMULATE_GOSSIP].contains(&tag)
    }

    fn answer(&self, tag: &str, body: &str) -> Result<String, String> {
        let fields = RequestFields::parse(body)?;
        let response = if tag == CALC_FANOUT { calc_fanout(&fields) } else { simulate_gossip(&fields) }?;
        Ok(encoded(&response).expect("a response has only fields that can be encoded"))
    }
}

/// Answers `calc_fanout`: the smallest fanout by the requested method, and the exact results for push and
/// push-once.
fn calc_fanout(fields: &RequestFields) -> Result<Response, String> {
    let nodes = fields.required_u64("nodes", MAX_REQUEST_NODES)?;
    let target = fields.parse_target("target_prob")?;
    let rounds = fields.required_u64("rounds", MAX_REQUEST_ROUNDS)? as u32;
    let loss = fields.parse_chance("loss")?;
    let method = fields.parse_choice("method", &["formula", "exact"])?;
    let setting = |mode, rounds| Setting { nodes, fanout: 0, rounds, loss, mode };
    let push = setting(Mode::Push, Some(rounds));
    let push_once = setting(Mode::PushOnce(Sender::Drawn), None);
    let search = |setting: &Setting, criterion| {
        min_fanout_within(setting, target, criterion, Work::new(2 * MAX_REQUEST_WORK))
    };
    let push_per_node = search(&push, Criterion::PerNode);
    let push_atomic = search(&push, Criterion::Atomic);
    let once_per_node = search(&push_once, Criterion::PerNode);
    let once_atomic = search(&push_once, Criterion::Atomic);
    let fanout_and_miss = match method {
        "exact" => {
            push_per_node.as_ref().map(|min| (min.fanout, min.at.per_node_miss)).map_err(|reason| *reason)
        }
        _ => formula::min_fanout(nodes, rounds, target).map(|min| (min.fanout, min.miss)),
    };

    let fanout = fanout_and_miss.ok().map(|(fanout, _)| fanout);
    Ok(Response::CalcFanoutOk {
        min_fanout: fanout,
        miss_prob: fanout_and_miss.ok().map(|(_, miss)| miss),
        reason: fanout_and_miss.err().map(|reason| reason.to_string()),
        exact: ExactResults {
            push: ModeResults::new(&push, fanout, &push_per_node, &push_atomic),
            push_once: ModeResults::new(&push_once, fanout, &once_per_node, &once_atomic),
        },
    })
}

impl ModeResults {
    fn new(
        setting: &Setting,
        fanout: Option<u64>,
        per_node: &Result<MinFanout, NoAnswer>,
        atomic: &Result<MinFanout, NoAnswer>,
    ) -> ModeResults {
        let solve = |fanout| answer_within(&Setting { fanout, ..*setting }, Work::new(MAX_REQUEST_WORK));
        let answer = fanout.map(solve).transpose();
        let error = answer.as_ref().err().or(per_node.as_ref().err()).or(atomic.as_ref().err());
        let reason = error.map(ToString::to_string);
        let answer = answer.ok().flatten();
        let [per_node, atomic] = [per_node, atomic].map(|result| result.as_ref().ok());
        let answers = [answer.as_ref(), per_node.map(|min| &min.at), atomic.map(|min| &min.at)];

        // If any answer is approximate, report that: `min` picks "approximate", which sorts before "exact".
        let methods = answers.into_iter().filter_map(|answer| Some(method_and_bound(answer?).0));
        ModeResults {
            per_node_miss: answer.as_ref().map(|answer| answer.per_node_miss),
            p_not_all: answer.as_ref().map(|answer| answer.p_not_all),
            expected_messages: answer.as_ref().map(|answer| answer.expected_messages),
            min_fanout_per_node: per_node.map(|min| min.fanout),
            min_fanout_atomic: atomic.map(|min| min.fanout),
            method: methods.min(),
            reason,
        }
    }
}

/// Answers `simulate_gossip` with the statistics of random trials.
fn simulate_gossip(fields: &RequestFields) -> Result<Response, String> {
    let nodes = fields.required_u64("nodes", MAX_REQUEST_NODES)?;
    let fanout = fields.required_u64("fanout", MAX_REQUEST_NODES)?;
    let rounds = fields.required_u64("rounds", MAX_REQUEST_ROUNDS)?;
    let trials = fields.required_u64("trials", MAX_REQUEST_ROUNDS)?;
    let seed = fields.optional_u64("seed", u64::MAX)?.unwrap_or(0);
    let loss = fields.parse_chance("loss")?;
    let mode = match fields.parse_choice("mode", &["push", "push-once", "pull", "push-pull"])? {
        "push-once" => Mode::PushOnce(Sender::Drawn),
        "pull" => Mode::Pull,
        "push-pull" => Mode::PushPull,
        _ => Mode::Push,
    };

    let factors = [trials, nodes.max(1), rounds.max(1), fanout.max(1)];
    let pushes: u128 = factors.map(u128::from).iter().product();
    if pushes > MAX_REQUEST_PUSHES {
        return Err(format!(
            "trials x nodes x rounds x fanout is {pushes}, and a node simulates at most {MAX_REQUEST_PUSHES}; use smaller numbers, or \
             `rumormill spread`"
        ));
    }

    let setting = Setting { nodes, fanout, rounds: Some(rounds as u32), loss, mode };
    let stats = monte_carlo::trials(&setting, trials, seed).map_err(|error| error.to_string())?;
    let rounds_to_all = stats.rounds_to_all.as_ref();
    Ok(Response::SimulateGossipOk {
        delivery_rate: stats.delivery_rate.mean,
        avg_rounds_to_all: rounds_to_all.map(|rounds| rounds.mean.mean),
        atomic_rate: stats.atomic_rate.mean,
        trials_reached_all: stats.trials_reached_all,
        p50: rounds_to_all.map(|rounds| rounds.p50),
        p90: rounds_to_all.map(|rounds| rounds.p90),
        p99: rounds_to_all.map(|rounds| rounds.p99),
        max: rounds_to_all.map(|rounds| rounds.max),
        delivery_rate_error: stats.delivery_rate.standard_error,
        avg_rounds_to_all_error: rounds_to_all.and_then(|rounds| rounds.mean.standard_error),
        atomic_rate_error: stats.atomic_rate.standard_error,
        trials: stats.trials,
        seed,
    })
}

/// The fields of a request. Its methods return errors as a sentence for the client.
struct RequestFields(Map<String, Value>);

impl RequestFields {
    fn parse(body: &str) -> Result<RequestFields, String> {
        match serde_json::from_str(body) {
            Ok(Value::Object(fields)) => Ok(RequestFields(fields)),
            Ok(_) => Err("the body is not an object".to_owned()),
            Err(error) => Err(format!("a field cannot be read: {error}")),
        }
    }

    fn get(&self, key: &str) -> Option<&Value> {
        self.0.get(key).filter(|value| !value.is_null())
    }

    fn required_u64(&self, key: &str, max: u64) -> Result<u64, String> {
        let missing = || format!("`{key}` is missing; it must be a whole number from 0 to {max}");
        self.optional_u64(key, max)?.ok_or_else(missing)
    }

    fn optional_u64(&self, key: &str, max: u64) -> Result<Option<u64>, String> {
        /// Slightly below 2^53, up to which floats represent all integers.
        const MAX_EXACT_FLOAT: f64 = 9e15;
        let Some(value) = self.get(key) else { return Ok(None) };
        // 5.0 is accepted as 5, since some JSON libraries write all numbers as floats.
        let is_whole = |float: &f64| float.fract() == 0.0 && (0.0..MAX_EXACT_FLOAT).contains(float);
        let float = value.as_f64().filter(is_whole).map(|float| float as u64);
        let number = value.as_u64().or(float).filter(|number| *number <= max);
        number.map(Some).ok_or_else(|| invalid_field(key, value, &format!("a whole number from 0 to {max}")))
    }

    /// Parses an optional probability, which defaults to 0.
    fn parse_chance(&self, key: &str) -> Result<Chance, String> {
        let Some(value) = self.get(key) else { return Ok(Chance::NEVER) };
        value.as_f64().and_then(Chance::new).ok_or_else(|| invalid_field(key, value, "a number from 0 to 1"))
    }

    fn parse_target(&self, key: &str) -> Result<Chance, String> {
        let missing = || format!("`{key}` is missing; it must be a number up to 1, such as 0.99");
        let value = self.get(key).ok_or_else(missing)?;
        let target = value.as_f64().filter(|target| *target <= 1.0);
        target.map(target_chance).ok_or_else(|| invalid_field(key, value, "a number up to 1, such as 0.99"))
    }

    /// Parses a field that must be one of the `allowed` words. The first word is the default.
    fn parse_choice<'a>(&self, key: &str, allowed: &[&'a str]) -> Result<&'a str, String> {
        let Some(value) = self.get(key) else { return Ok(allowed[0]) };
        let word = value.as_str().and_then(|word| allowed.iter().find(|choice| **choice == word));
        word.copied().ok_or_else(|| invalid_field(key, value, &format!("one of {}", allowed.join(", "))))
    }
}

/// Returns the error for a field with an invalid value. A long value is truncated.
fn invalid_field(key: &str, value: &Value, expected: &str) -> String {
    const MAX_VALUE_CHARS: usize = 60;
    let mut text = value.to_string();
    if let Some((offset, _)) = text.char_indices().nth(MAX_VALUE_CHARS) {
        text.replace_range(offset.., "...");
    }
    format!("`{key}` is {text}; it must be {expected}")
}
