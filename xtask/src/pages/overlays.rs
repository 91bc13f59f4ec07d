//! Overlays, trees and push-pull compared with published figures. Nothing is fitted.

pub mod failures;

use std::fmt::Write as _;

use failures::after_failures;
use rumormill::protocol::gossip::Gossip;
use rumormill::run::Summary;
use rumormill_protocols::plumtree::Plumtree;
use rumormill_protocols::push_pull::PushPull;

use super::seeded_runs::{mean, runs};
use super::{Generated, PUBLISHED_FIGURES, Scale};

/// Broadcasts among 10,000 nodes, without repairs.
fn scenario(protocol: &str, more: &str, time_limit: u32, scale: Scale) -> String {
    let nodes = scale.nodes(10_000);
    format!(
        r#"{{ "name": "overlays", "nodes": {nodes}, "protocol": {{ {protocol} }}, "network": {{ "latency": {{ "uniform": {{ "min": "5ms", "max": "50ms" }} }} }},
             "warmup": "10s", "workload": {{ "broadcast": {{ "rate": 2, "time_limit": "{time_limit}s" }} }}, "settle": "5s"{more} }}"#
    )
}

const HYPARVIEW: &str = r#""plumtree": { "hyparview": {}, "anti_entropy": null }"#;

/// Flat gossip sends each value f times for each node, a tree once.
fn redundancy(scale: Scale, page: &mut String) {
    page.push_str(
        "\n### Redundant messages\n\n\
         We simulate 10,000 nodes without loss. The relative message redundancy (RMR) is the number of \
         needless copies of a value for each useful one. In theory it is f - 1 for gossip with a fanout \
         of f, and 0 for a stable tree. The column \"last hop\" is the length of the longest path that a \
         value took.\n\n\
         | | RMR, published | RMR, here | last hop | share of the nodes reached |\n|---|---|---|---|---|\n",
    );

    let flat = runs::<Gossip>(scale.seeds(2), |_| {
        scenario(r#""gossip": { "fanout": 4, "anti_entropy": null }"#, "", 10, scale)
    });

    let row = |name: &str, published: &str, rmr: f64, summaries: &[Summary]| {
        let [hop, reach] = ["last_hop", "reach"].map(|figure| mean(summaries, figure));
        format!("| {name} | {published} | {rmr:.4} | {hop:.0} | {:.2} % |\n", 100.0 * reach)
    };
    page.push_str(&row("flat gossip, fanout 4", "3", mean(&flat, "rmr"), &flat));

    // The first values build the tree. What counts is what later values add.
    for (name, protocol, topology) in [
        (
            "Plumtree over a random graph with 6 neighbours",
            r#""plumtree": { "graft_after": "3s", "anti_entropy": null }"#,
            r#", "topology": { "random-regular": 6 }"#,
        ),
        ("Plumtree over HyParView, whose neighbours still change now and then", HYPARVIEW, ""),
    ] {
        let [short, long] = [20, 40]
            .map(|limit| runs::<Plumtree>(scale.seeds(2), |_| scenario(protocol, topology, limit, scale)));
        let more = |figure| mean(&long, figure) - mean(&short, figure);
        page.push_str(&row(name, "0", more("redundant") / more("acknowledged") / 9_999.0, &long));
    }
}

/// How many nodes a value still reaches after many have failed at once.
fn mass_failures(scale: Scale, page: &mut String) {
    page.push_str(
        "\n### After many nodes have failed at once\n\n\
         10,000 nodes run Plumtree over HyParView, each with 5 neighbours and a list of 30 replacements. \
         Most nodes then fail at once, and values are sent 1, 10 or 40 s later. The table says which \
         share of the surviving nodes a value reaches.\n\n\
         | failed | paper, about | 1 s | 10 s | 40 s | the paper's share is reached |\n|---|---|---|---|---|---|\n",
    );

    for (percent, paper) in [(80, 100), (90, 90), (95, 90)] {
        let waits = [1, 10, 40];
        let reach = waits.map(|wait| {
            let summaries = runs::<Plumtree>(scale.seeds(2), |seed| {
                after_failures(scale.nodes(10_000), percent, wait, seed)
            });
            100.0 * mean(&summaries, "reach")
        });

        let is_met = |reach: &f64| *reach > f64::from(paper) - 0.5;
        let met = match reach.iter().position(is_met) {
            Some(first) => format!("after {} s", waits[first]),
            None => "**never**".to_owned(),
        };

        let reach = reach.map(|reach| format!("{reach:.1} %")).join(" | ");
        _ = writeln!(page, "| {percent} % | {paper} % | {reach} | {met} |");
    }

    page.push_str(
        "\nThe paper sends values at once, and its nodes notice each failure at once, by a broken TCP \
         connection. Our nodes wait three seconds for a silent neighbour, and one second for each \
         replacement that they try. So values reach fewer nodes than in the paper until the overlay is \
         repaired. A node whose neighbours and replacements have all failed joins again through random \
         nodes; the paper does not cover that case.\n",
    );
}

/// Push and pull need O(log n) rounds and O(n log log n) transmissions.
fn push_pull(scale: Scale, page: &mut String) {
    page.push_str(
        "\n### Push and pull\n\n\
         Karp et al. prove that a value reaches n nodes in O(log n) rounds, with O(log log n) \
         transmissions for each node. So the third and the fifth column should not grow with n. In our \
         simulation a round takes 100 ms, and there are no repairs.\n\n\
         | nodes | rounds until all have a value | per log2 n | transmissions for each node | per log2 log2 n |\n|---|---|---|---|---|\n",
    );
    for power in [8_u32, 10, 12, 14, 16] {
        let text = format!(
            r#"{{ "name": "rounds", "nodes": {}, "protocol": {{ "push-pull": {{ "period": "100ms", "anti_entropy": null }} }},
                 "network": {{ "latency": {{ "constant": "1ms" }} }}, "workload": {{ "broadcast": {{ "rate": 2, "time_limit": "6s" }} }}, "settle": "5s" }}"#,
            scale.nodes(1 << power)
        );
        let summaries = runs::<PushPull>(scale.seeds(2), |_| text.clone());
        let rounds = mean(&summaries, "time_to_all_p50") / 0.1;
        let sent = mean(&summaries, "rmr") + 1.0;
        let log = f64::from(power);
        _ = writeln!(
            page,
            "| 2^{power} | {rounds:.1} | {:.2} | {sent:.1} | {:.2} |",
            rounds / log,
            sent / libm::log2(log)
        );
    }
}

/// A cluster in 19 regions.
fn regions(scale: Scale, page: &mut String) {
    const PLACES: [&str; 19] = [
        "af-south-1",
        "ap-east-1",
        "ap-northeast-1",
        "ap-northeast-2",
        "ap-south-1",
        "ap-southeast-1",
        "ap-southeast-2",
        "ca-central-1",
        "eu-central-1",
        "eu-north-1",
        "eu-south-1",
        "eu-west-1",
        "eu-west-2",
        "eu-west-3",
        "me-south-1",
        "sa-east-1",
        "us-east-1",
        "us-east-2",
        "us-west-2",
    ];

    let count = scale.nodes(2_000) as usize;
    let nodes: Vec<String> = PLACES
        .iter()
        .enumerate()
        .map(|(at, place)| format!(r#""{place}": ["n{}..n{}"]"#, at * count / 19, (at + 1) * count / 19 - 1))
        .collect();

    let places: Vec<String> = PLACES.iter().map(|place| format!(r#""{place}": "{place}""#)).collect();
    let text = format!(
        r#"{{ "name": "regions", "nodes": {count}, "protocol": {{ "gossip": {{ "fanout": 4, "anti_entropy": "1s" }} }},
             "regions": {{ "nodes": {{ {} }}, "places": {{ {} }}, "jitter": "5ms" }}, "network": {{ "loss": 0.02 }},
             "workload": {{ "broadcast": {{ "rate": 4, "time_limit": "30s" }} }} }}"#,
        nodes.join(", "),
        places.join(", ")
    );

    let summaries = runs::<Gossip>(scale.seeds(4), |_| text.clone());
    let [reach, half, most] =
        ["reach", "time_to_all_p50", "time_to_all_max"].map(|figure| mean(&summaries, figure));
    _ = write!(
        page,
        "\n### Nineteen regions\n\n\
         2,000 nodes in 19 cloud regions gossip with a fanout of 4 and a repair each second, while 2 % \
         of the messages are lost. There is no published figure to compare with.\n\n\
         {:.2} % of the nodes have each value in the end. Half of the values are on all nodes after {half:.2} s, and the slowest after {most:.1} s.\n",
        100.0 * reach
    );
}

pub(super) fn generate(scale: Scale) -> Generated {
    let mut page = String::from(
        "## Overlays and trees\n\n\
         [Choose a fanout](../../docs/guides/choosing.md) and [the glossary](../../crates/cli/src/registry/glossary.md) explain the \
         settings.\n\n\
         Sources: Leitão, Pereira and Rodrigues, \"Epidemic broadcast trees\" and \"HyParView\" (2007); Karp, Schindelhauer, Shenker and Vöcking, \"Randomized rumor \
         spreading\" (2000).\n\n\
         We have compared only the figures below. The two papers of 2007 also measure other shares of \
         failed nodes, the number of hops, the shape of the overlay and other protocols. We do not know \
         whether we match those. Karp et al. prove bounds, and give no measurements.\n",
    );

    redundancy(scale, &mut page);
    mass_failures(scale, &mut page);
    push_pull(scale, &mut page);
    regions(scale, &mut page);
    Generated::from_section(PUBLISHED_FIGURES, "overlays", &page)
}
