//! The failure detectors compared with published figures. Nothing is fitted.

pub mod two_nodes;

use std::fmt::Write as _;

use rayon::prelude::*;
use rumormill::cluster::{Cluster, ms, secs};
use rumormill::time::Span;
use rumormill_engine::base::figure::Metric;
use rumormill_protocols::heartbeat::Heartbeat;
use rumormill_protocols::swim::{Config, Swim};
use two_nodes::two_nodes;

use super::seeded_runs::{mean, runs, shuffled};
use super::{Generated, PUBLISHED_FIGURES, Scale};

/// The load and the detection time of SWIM do not depend on the size of the cluster.
fn swim_scales(scale: Scale, page: &mut String) {
    page.push_str(
        "\n### SWIM: load and detection\n\n\
         One node fails permanently, and no message is lost. A period lasts 2 s, and a node whose probe \
         fails asks one other node to try. The figures are means over 200 seeds.\n\n\
         | members | messages per member and period | | first suspicion, in periods | |\n|---|---|---|---|---|\n\
         | | paper | here | paper | here |\n",
    );

    for nodes in [10, 25, 55] {
        let text = |seed| {
            format!(
                r#"{{ "name": "scales", "nodes": {nodes}, "protocol": {{ "swim": {{ "period": "2s", "helpers": 1 }} }},
                 "network": {{ "latency": {{ "constant": "1ms" }} }},
                 "workload": {{ "membership": {{ "rate": 0, "time_limit": "60s" }} }}, "settle": "40s",
                 "faults": [{{ "at": "10s", "for": "ever", "fault": {{ "crash": {:?} }} }}] }}"#,
                &shuffled(nodes, seed)[..1]
            )
        };

        let summaries = runs::<Swim>(scale.seeds(200), text);
        let messages = 2.0 * mean(&summaries, "msgs_per_node_s");
        let suspicion = mean(&summaries, "first_suspicion_max") / 2.0;
        _ = writeln!(page, "| {nodes} | 2.0 | {messages:.2} | 1.58 | {suspicion:.2} |");
    }

    page.push_str(
        "\nThe published time until the first suspicion is **not met**: ours is about 0.4 periods \
         longer. In the paper, all nodes begin their periods at the same time. Our nodes do not, and \
         each suspects a member only at the end of its own period.\n",
    );
}

/// The probability that one probe wrongly finds a live member dead.
fn wrong_probes(scale: Scale, page: &mut String) {
    page.push_str(
        "\n### SWIM: wrong suspicions\n\n\
         The table has the probability that a live member answers a probe neither directly nor through k \
         other nodes. We simulate 30 nodes for 20,000 s.\n\n\
         | loss | k | analysis of the paper | here |\n|---|---|---|---|\n",
    );
    for (loss, helpers) in [(0.05, 3), (0.1, 1)] {
        let config = Config { helpers, suspicion: 1_000, ..Config::default() };
        let measured: Vec<(u64, u64)> = (0..scale.seeds(8))
            .into_par_iter()
            .map(|seed| {
                let mut cluster =
                    Cluster::<Swim>::new(30).config(&config).seed(seed).latency(ms(1)).loss(loss).start();
                cluster.run_for(secs(scale.choose(2_500, 25)));
                let probes = cluster.nodes().map(Swim::probes);
                probes.fold((0, 0), |(all, missed), (more, other)| (all + more, missed + other))
            })
            .collect();

        let (all, missed) = measured.iter().fold((0, 0), |(all, missed), (a, m)| (all + a, missed + m));
        let q: f64 = 1.0 - loss;
        let expected = (1.0 - q.powi(2)) * (1.0 - q.powi(4)).powi(helpers as i32);
        let share = missed as f64 / all as f64;
        let error = (share / all as f64).sqrt();
        _ = writeln!(page, "| {} % | {helpers} | {expected:.2e} | {share:.2e} ± {error:.0e} |", loss * 100.0);
    }
}

/// Seventeen nodes join one after another, and one message of ten is lost.
fn joins_under_loss(scale: Scale, page: &mut String) {
    page.push_str(
        "\n### SWIM: what suspicion and gossip are for\n\n\
         17 nodes join one after another in 175 s, while 10 % of the messages are lost. Lost messages make \
         nodes remove live members by mistake. In the paper such members stay out, so its authors count how \
         many members are left at the end. Our members rejoin, so we count the mistaken removals instead, \
         as a mean over 50 seeds. So compare only the trends of the two columns.\n\n\
         | | members in the end: paper | removals of live members per run: here |\n|---|---|---|\n",
    );

    let joins: Vec<String> = (1..17)
        .map(|node| format!(r#"{{ "at": "{}s", "fault": {{ "join": ["n{node}"] }} }}"#, node * 10))
        .collect();

    for (name, paper, config) in [
        ("gossip and suspicion", 12, r#""helpers": 1"#),
        ("gossip", 4, r#""helpers": 1, "suspicion": 0"#),
        ("neither", 2, r#""helpers": 1, "suspicion": 0, "news": 0"#),
    ] {
        let text = format!(
            r#"{{ "name": "joins", "nodes": 17, "protocol": {{ "swim": {{ "period": "2s", "seeds": 1, {config} }} }},
                 "network": {{ "latency": {{ "constant": "1ms" }}, "loss": 0.1 }},
                 "workload": {{ "membership": {{ "rate": 0, "time_limit": "175s" }} }}, "settle": "1s",
                 "faults": [{}] }}"#,
            joins.join(", ")
        );

        let alarms = mean(&runs::<Swim>(scale.seeds(50), |_| text.clone()), "false_alarms");
        _ = writeln!(page, "| {name} | {paper} | {alarms:.1} |");
    }
}

/// Lifeguard raises far fewer false alarms if some members are slow.
fn lifeguard(scale: Scale, page: &mut String) {
    page.push_str(
        "\n### Lifeguard: slow members\n\n\
         Of 100 nodes, some are so slow that they handle only two inputs a second, for two minutes. A \
         period lasts 1 s, and the timeout is 500 ms. The table says how often one healthy node has \
         removed another, as a mean over 10 seeds. The paper reports that Lifeguard, an extension of SWIM, \
         makes such mistakes 50 to 100 times rarer.\n\n\
         | slow nodes | SWIM | with Lifeguard | |\n|---|---|---|---|\n",
    );

    for slow in scale.choose(vec![1, 4, 16, 32], vec![1]) {
        let alarms = |config: &str| {
            let text = |seed| {
                format!(
                    r#"{{ "name": "slow", "nodes": 100, "protocol": {{ "swim": {{ {config} }} }},
                     "network": {{ "latency": {{ "constant": "1ms" }} }},
                     "workload": {{ "membership": {{ "rate": 0, "time_limit": "120s" }} }}, "settle": "1s",
                     "faults": [{{ "at": "10s", "fault": {{ "busy":
                         {{ "nodes": {:?}, "every": "500ms" }} }} }}] }}"#,
                    &shuffled(100, seed)[..slow]
                )
            };
            mean(&runs::<Swim>(scale.seeds(10), text), "false_alarms_of_healthy")
        };

        let plain = alarms("");
        let guarded = alarms(r#""slowdown": 8, "confirmations": 3, "warns": true"#);
        let factor = match plain / guarded {
            factor if factor.is_infinite() || factor.is_nan() => "none left".to_owned(),
            factor if factor < 50.0 => format!("{factor:.0} times fewer: **not met**"),
            factor => format!("{factor:.0} times fewer"),
        };
        _ = writeln!(page, "| {slow} | {plain:.1} | {guarded:.1} | {factor} |");
    }

    page.push_str(
        "\nIf a third of the members are slow, Lifeguard helps little here: three slow members suffice to confirm a wrong suspicion, and many indirect probes go \
         only through slow members.\n",
    );
}

/// How often the φ detector removes a live member, and how soon it notices a failure.
fn phi(scale: Scale, page: &mut String) {
    page.push_str(
        "\n### The φ accrual detector\n\n\
         Two nodes send each other a heartbeat every second, and none is lost. The intervals between \
         arrivals are nearly normally distributed, with a standard deviation of 200 ms. We count \
         mistaken removals in 200 runs of 2,000 s, and time the detection of 200 failures.\n\n\
         | φ | heartbeats after which a live member is removed | | a failure is noticed after | |\n|---|---|---|---|---|\n\
         | | paper | here | here | Cassandra |\n",
    );

    for (phi, paper) in [(1, "10 %"), (2, "1 %"), (3, "0.1 %"), (8, "0.000001 %")] {
        let healthy = runs::<Heartbeat>(scale.seeds(200), |seed| two_nodes(phi, 2_000, false, seed));
        let share = mean(&healthy, "false_alarms") / 4_000.0;
        let failing = runs::<Heartbeat>(scale.seeds(200), |seed| two_nodes(phi, 80, true, seed));
        let noticed = mean(&failing, "first_detection_max");
        let cassandra = f64::from(phi) * std::f64::consts::LN_10;
        _ = writeln!(
            page,
            "| {phi} | {paper} | {:.3} % | {noticed:.1} s | {cassandra:.1} s |",
            100.0 * share
        );
    }

    page.push_str(
        "\nWe **do not reproduce** the paper's error rates, because our nodes make fewer mistakes. The \
         paper assumes that a node computes φ all the time. Ours computes it once a second, and by then \
         most late heartbeats have arrived.\n\n\
         With φ = 1, a failure is noticed later than with φ = 2. That is because mistaken removals are \
         then frequent, and after each one the node uses a fixed timeout of 10 s for five heartbeats.\n\n\
         Do not copy a threshold from Cassandra. Its detector assumes exponentially distributed \
         intervals, so φ = 8 means a silence of 18.4 heartbeats. Ours assumes a normal distribution, as \
         the paper does. With regular heartbeats, φ = 8 then means a silence of only 1.56 heartbeats.\n",
    );
}

/// How long news of a member takes to reach all nodes.
fn spread(scale: Scale, page: &mut String) {
    page.push_str(
        "\n### How long a join takes to reach all nodes\n\n\
         Each node sends heartbeats to 3 random peers every 300 ms, with 1 % loss and a mean latency of \
         2 ms. We measure, over 100 seeds, how long it takes until all nodes know of a new member. \
         ScaleCube measures until the gossip about that member has ended, which is later, so its figures \
         are **not met**.\n\n\
         | nodes | ScaleCube | mean | slowest |\n|---|---|---|---|\n",
    );
    for (nodes, published) in [(5, "2.2 s"), (50, "-"), (200, "3.7 s")] {
        let nodes = scale.nodes(nodes);
        let text = |seed| {
            format!(
                r#"{{ "name": "joins", "nodes": {nodes}, "protocol": {{ "heartbeat": {{ "period": "300ms", "timeout": "4s" }} }},
                 "network": {{ "latency": {{ "exponential": {{ "mean": "2ms" }} }}, "loss": 0.01 }},
                 "workload": {{ "membership": {{ "rate": 0, "time_limit": "12s" }} }}, "settle": "1s",
                 "faults": [{{ "at": "8s", "fault": {{ "join": {:?} }} }}] }}"#,
                &shuffled(nodes, seed)[..1]
            )
        };

        let summaries = runs::<Heartbeat>(scale.seeds(100), text);
        let all = summaries.iter().filter_map(|summary| match summary.metric("join_known_max") {
            Some(Metric::Span(span)) => Some(span),
            _ => None,
        });
        let slowest = all.max().unwrap_or(Span::ZERO).as_secs_f64();
        _ = writeln!(
            page,
            "| {nodes} | {published} | {:.2} s | {slowest:.2} s |",
            mean(&summaries, "join_known_max")
        );
    }
}

pub(super) fn generate(scale: Scale) -> Generated {
    let mut page = String::from(
        "## Failure detectors\n\n\
         [Membership](../../examples/membership.md) explains the protocols.\n\n\
         Sources: Das, Gupta and Motivala, \"SWIM\" (2002); Dadgar, Phillips and Currey, \"Lifeguard\" (2017); Hayashibara et al., \"The φ accrual \
         failure detector\" (2004); the wiki of ScaleCube.\n\n\
         We have compared only the figures below. The sources also measure other sizes of groups, how \
         fast SWIM's news spreads, Lifeguard's parts and costs, and the φ detector on an \
         intercontinental link. We do not know whether our protocols match those.\n",
    );

    for part in [swim_scales, wrong_probes, joins_under_loss, lifeguard, phi, spread] {
        part(scale, &mut page);
    }

    Generated::from_section(PUBLISHED_FIGURES, "membership", &page)
}
