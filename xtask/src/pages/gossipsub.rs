//! GossipSub compared with published figures. Nothing is fitted.

pub mod experiments;

use std::fmt::Write as _;

use super::{Generated, PUBLISHED_FIGURES, Scale};
use experiments::{Comparison, WAKU_SIZES, ethereum, simsub, vac, waku, whiteblock};

const INTRODUCTION: &str = "\
## GossipSub

The figures under \"here\" are simulated with [`gossipsub`](../guides/gossipsub.md): the mean over the seeds, with the standard
deviation between them. Each seed has its own graph. The tolerances were set before the measurement. A *copy* is a message
that carries a value. `xtask/src/pages/gossipsub/experiments.rs` has the scenarios.

Each comparison shows the points that are not met, too, and names the points of its source that it does not compare.
";

pub(super) fn generate(scale: Scale) -> Generated {
    let mut page = INTRODUCTION.to_owned();
    write_section(
        &mut page,
        "The simulator of its author",
        "github.com/vyzo/gerbil-simsub, README and code: 100 nodes, each dials 20; `d_low` 4; 10 values, 1 s apart. Each pair has its own latency, \
         from 10 to 150 ms. The source adds up to 10 % to each message; here up to 8 ms are added. Version 1.0 of the protocol has `gossip_factor` 0; \
         version 1.1 has 0.25, and `flood_publish`.\n\n\
         The source prints one run of each version. In both, every node gets every value, as here. Not compared: the 72 connections that version 1.1 \
         adds to the 2,000, because nodes here open none.",
        &simsub(scale.seeds(20)),
    );

    write_section(
        &mut page,
        "Large values in Waku",
        "github.com/waku-org/research, docs/message-propagation.md, recomputed from its raw latencies: 1,000 nodes, each dials 25; `d_low` 4, \
         `flood_publish`, `gossip_factor` 0.05, `validation` 12 ms, no IDONTWANT; 100 ms, 38 Mbit/s up and 83 Mbit/s down; 10 values. Publishers \
         there need 150 ms before they send, which is added to the simulated times.\n\n\
         From 100kB on, the first value is left out, because it meets TCP's slow start. With two values left out, the last deliveries of the source \
         would be 1,095 and 2,726 ms. Not compared: the quartiles, which the source only draws.",
        &WAKU_SIZES.into_iter().flat_map(|size| waku(size, scale.seeds(5), scale)).collect::<Vec<_>>(),
    );

    write_section(
        &mut page,
        "Unequal nodes, and IDONTWANT",
        "vac.dev, \"Scaling libp2p GossipSub\" (2025; 3,000 nodes with 40 to 200 Mbit/s, 7 values) and \"IDONTWANT Message Performance Impact\" \
         (2024; 2,000 nodes with 50 to 150 Mbit/s, 12 values, of which two count in no delay). Each node dials 7; `d` 8, `d_low` 6, `d_high` 12, \
         `gossip_factor` 0.05, `prune_backoff` 3s, `heartbeat` 1s. Bandwidth has five steps. Latency has five steps from 40 to 130 ms there, and is \
         uniformly distributed here. The shares of saved bytes are ranges in the text, over three heartbeat intervals; all other figures are read \
         from charts. A last delivery is the mean over the values.\n\n\
         Each point is simulated twice: with messages that leave one after another, and with `bandwidth.share`, which is closer to parallel \
         connections. In both, a queued copy leaves even if an IDONTWANT arrives meanwhile, and TCP's congestion control is not simulated.\n\n\
         Not compared, because the sources only draw them and they were not read from the charts: of 2024, the bytes and delays for 1kB and 1MB, for \
         heartbeats of 700 ms and 1.5 s, the other runs without IDONTWANT, and the counts of IWANT and of saved copies; of 2025, bytes, delays and \
         IWANT, its 13 other settings (up to 12,000 nodes, 1.8MB and 125 publishers), and three proposed protocols.",
        &vac(scale.seeds(3), scale),
    );

    write_section(
        &mut page,
        "Hops and long latencies",
        "github.com/whiteblock/gossipsub-testing, phase 2, series 2b to 2d and 5a to 5c: 95 nodes in a Barabási-Albert graph, and 200 values a \
         second. Here each node dials as many random nodes as a new node does there, and there are 95 values, one a second. With 100 ms the last hop \
         there is 4 for nearly all values. The slowest delivery is that of the whole study, which does not name its series.\n\n\
         The published mean of 620 ms is less than two hops of 400 ms, so the source's latency cannot have applied in full to each hop. Not compared: \
         the means of 50 to 300 ms without latency, which are time for computing; the up to 0.7 % of the values that overflowing queues lose with 2 \
         connections; the series with lost packets or limited bandwidth, and the distributions, which the source only draws; and phase 1, whose test \
         program lost values.",
        &whiteblock(scale.seeds(10)),
    );

    write_section(
        &mut page,
        "The mesh in Ethereum",
        "ethresear.ch/t/19750, a trace of 3.5 hours with `d` 8, `d_low` 6 and `d_high` 12, shows about 8 mesh neighbours. Here 1,000 nodes dial 25 \
         each, with `heartbeat` 700ms and `windows` 6. Not compared: the rates of GRAFT and PRUNE, and the lengths of connections, of which 80 % end \
         within seconds there. Here no node leaves, and there are no peer scores.",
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
