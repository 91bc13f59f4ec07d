//! GossipSub compared with published figures. Nothing is fitted.

pub mod experiments;

use std::fmt::Write as _;

use experiments::{Comparison, WAKU_SIZES, ethereum, simsub, vac, waku, whiteblock};

use super::{Generated, PUBLISHED_FIGURES, Scale};

const INTRODUCTION: &str = "\
## GossipSub

The figures under \"here\" are simulated with [`gossipsub`](../../examples/gossipsub.md): the mean over the seeds, with the standard
deviation between them. Each seed has its own graph. The tolerances were set before the measurement. A *copy* is a message
that carries a value. `xtask/src/pages/gossipsub/experiments.rs` has the scenarios.
";

pub(super) fn generate(scale: Scale) -> Generated {
    let mut page = INTRODUCTION.to_owned();
    write_section(
        &mut page,
        "The simulator of its author",
        "The source is the README and the code of github.com/vyzo/gerbil-simsub. It has 100 nodes that \
         each dial 20 others, with `d_low` 4, and sends ten values, one each second. It reports one run of \
         protocol version 1.0, with `gossip_factor` 0, and one of version 1.1, with `gossip_factor` 0.25 \
         and `flood_publish`.\n\n\
         Each pair of nodes has its own latency, from 10 to 150 ms. The source adds a jitter of up to 10 %, \
         and we add up to 8 ms. In both simulators, every node gets every value. We do not \
         compare the 72 connections that version 1.1 opens during its run, because our nodes open none.",
        &simsub(scale.seeds(20)),
    );

    write_section(
        &mut page,
        "Large values in Waku",
        "The source is docs/message-propagation.md in github.com/waku-org/research, whose figures we \
         have recomputed from its raw latencies. It sends ten values among 1,000 nodes that each dial 25 \
         others. Links take 100 ms, and a node can send 38 Mbit/s and receive 83 Mbit/s.\n\n\
         The nodes have `d_low` 4, `flood_publish`, `gossip_factor` 0.05 and 12 ms of `validation`, and \
         send no IDONTWANT. Waku's publishers need 150 ms before they send, so we add that to our times.\n\n\
         For 100 kB and 500 kB, we leave out the source's first value, which TCP's slow start has \
         delayed. If we left out the second value, too, the published last deliveries would be 1,095 and \
         2,726 ms. We do not compare the quartiles, which the source only plots.",
        &WAKU_SIZES.into_iter().flat_map(|size| waku(size, scale.seeds(5), scale)).collect::<Vec<_>>(),
    );

    write_section(
        &mut page,
        "Unequal nodes, and IDONTWANT",
        "The sources are two articles on vac.dev. \"Scaling libp2p GossipSub\" (2025) sends 7 values \
         among 3,000 nodes with 40 to 200 Mbit/s. \"IDONTWANT Message Performance Impact\" (2024) sends \
         12 values among 2,000 nodes with 50 to 150 Mbit/s, and measures the delays of ten. The shares \
         of saved bytes are from their text, and all other figures are read from their charts.\n\n\
         Each node dials 7 others, and has one of five bandwidths. The settings are `d` 8, `d_low` 6, \
         `d_high` 12, `gossip_factor` 0.05, `prune_backoff` 3s and `heartbeat` 1s. The sources have five \
         latencies from 40 to 130 ms, while ours are uniform in that range. The time of the last \
         delivery is a mean over the values.\n\n\
         We simulate each figure twice. In the first rows, a node's messages leave one after another. In \
         the rows with `share`, they share its bandwidth, as parallel connections do. Neither way \
         simulates TCP's congestion control, or cancels a queued copy when an IDONTWANT arrives.\n\n\
         The articles have many more charts, which we have not compared. They cover other sizes of \
         values and networks, other heartbeats, the counts of IWANT, and three proposed protocols. Of \
         the article of 2025, we compare only the redundant copies (`rmr`).",
        &vac(scale.seeds(3), scale),
    );

    write_section(
        &mut page,
        "Hops and long latencies",
        "The source is phase 2 of github.com/whiteblock/gossipsub-testing, series 2b to 2d and 5a to 5c. \
         It has 95 nodes in a Barabási-Albert graph, and 200 values a second. We use a random graph in \
         which each node dials as many others, and send 95 values, one each second.\n\n\
         Our delays do not match the published ones. But the source's stated latency of 400 ms cannot have \
         applied in full, because its mean delay of 620 ms is less than two such hops. The slowest \
         delivery is published only for the whole study, so it may be from another series.\n\n\
         We leave out the results that the source's computing time and overflowing queues have caused. We \
         also leave out its series with lost packets or limited bandwidth, which it only plots, and its \
         phase 1, whose test program lost values.",
        &whiteblock(scale.seeds(10)),
    );

    write_section(
        &mut page,
        "The mesh in Ethereum",
        "A trace of 3.5 hours (ethresear.ch/t/19750) shows that an Ethereum node has about 8 mesh \
         neighbours. We simulate 1,000 nodes that each dial 25 others, with Ethereum's settings: `d` 8, \
         `d_low` 6, `d_high` 12, `heartbeat` 700ms and `windows` 6.\n\n\
         In the trace, 80 % of the connections end within seconds, whereas our nodes never leave and \
         have no peer scores. So we do not compare how often the mesh changes.",
        &ethereum(scale.seeds(5), scale),
    );

    Generated::from_section(PUBLISHED_FIGURES, "gossipsub", &page)
}

fn write_section(page: &mut String, title: &str, setup: &str, comparisons: &[Comparison]) {
    _ = writeln!(page, "\n### {title}\n\n{setup}\n\n{} seeds:\n", comparisons[0].samples.len());
    _ = writeln!(
        page,
        "| figure | published | here | difference | tolerance | met |\n|---|---|---|---|---|---|"
    );

    for comparison in comparisons {
        let Comparison { figure, published, tolerance, samples } = comparison;
        let mean = comparison.mean();
        let squares: f64 = samples.iter().map(|sample| (sample - mean) * (sample - mean)).sum();
        let deviation = (squares / (samples.len() - 1) as f64).sqrt();
        let decimals = usize::from(*published < 100.0);
        let [difference, tolerance] = [mean - published, *tolerance].map(|amount| 100.0 * amount / published);
        let met = if comparison.is_met() { "yes" } else { "**no**" };
        _ = writeln!(
            page,
            "| {figure} | {published} | {mean:.decimals$} ± {deviation:.decimals$} | {difference:+.1} % | {tolerance:.1} % | {met} |"
        );
    }
}
