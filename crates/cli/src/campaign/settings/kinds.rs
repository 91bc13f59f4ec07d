//! The kinds of faults that a test or a hunt draws: those that the user names, or else the defaults that
//! apply to the nodes.

use rumormill_engine::scenario::saved_program::DiskModel;
use rumormill_engine::sim::fault::NemesisKind;
use rumormill_engine::sim::fault::long_outage::MIN_LONG_OUTAGE_WINDOW;
use rumormill_engine::sim::fault::table::{Drawn, KindRow};
use rumormill_engine::sim::network::Profile;
use rumormill_engine::workload::FaultClass;
use rumormill_node::base::rounded::format_span;
use rumormill_programs::deployment::{Deployment, KindName};

use crate::campaign::settings::{NodeKind, Settings};
use crate::failure::Failure;
use crate::results::hunt_result::NotTried;

/// The kinds that are no faults, but say how the other kinds are combined.
const STRATEGIES: [NemesisKind; 2] = [NemesisKind::Reactive, NemesisKind::Swarm];

pub(crate) fn is_strategy(kind: &NemesisKind) -> bool {
    STRATEGIES.contains(kind)
}

pub(crate) fn name_of(kind: NemesisKind) -> &'static str {
    KindRow::of(kind).name
}

/// Returns whether programs have disks, and the settings name only strategies.
pub(crate) fn is_open_with_disks(settings: &Settings) -> bool {
    let kinds = &settings.faults.kinds;
    settings.nodes.has_disks() && !kinds.is_empty() && kinds.iter().all(is_strategy)
}

/// Returns the kinds that a hunt names: both strategies unless the user has chosen one, and the defaults
/// unless the user has chosen faults.
///
/// `survives` is what the workload demands. With disks the faults stay open, as in a test.
pub(crate) fn for_hunt(settings: &Settings, survives: &[FaultClass]) -> Vec<NemesisKind> {
    let mut kinds = settings.faults.kinds.clone();
    if kinds.iter().all(is_strategy) && !settings.nodes.has_disks() {
        let is_fair =
            |kind: &NemesisKind| KindRow::of(*kind).class.is_none_or(|class| survives.contains(&class));
        kinds.extend(list_defaults(settings).into_iter().filter(is_fair));
    }
    with_strategy(kinds)
}

/// Adds both strategies, unless the kinds have one.
pub(crate) fn with_strategy(mut kinds: Vec<NemesisKind>) -> Vec<NemesisKind> {
    if !kinds.iter().any(is_strategy) {
        kinds.extend(STRATEGIES);
    }
    kinds
}

/// Returns the kinds of the scenario's nemesis.
pub(crate) fn to_drawn(settings: &Settings) -> Vec<NemesisKind> {
    let mut kinds = settings.faults.kinds.clone();
    // Left open, the nemesis would draw its own defaults, and the excluded kinds with them.
    let excludes_defaults =
        !settings.faults.excluded.is_empty() && !kinds.is_empty() && kinds.iter().all(is_strategy);

    let mut added =
        if is_open_with_disks(settings) || excludes_defaults { list_defaults(settings) } else { Vec::new() };
    if settings.faults.has_all {
        added.extend(list_all(settings));
    }

    for kind in added {
        let is_named = kinds.contains(&kind)
            || (kind == NemesisKind::Pause && settings.faults.kinds.contains(&NemesisKind::Suspend));
        if !is_named {
            kinds.push(kind);
        }
    }

    kinds.retain(|kind| !is_excluded(*kind, &settings.faults.excluded));

    if !is_open_with_disks(settings)
        && settings.profile() == Profile::Maelstrom
        && settings.scenario_file.is_none()
    {
        // What Maelstrom's option calls a pause is called `suspend` in scenarios.
        for kind in kinds.iter_mut().filter(|kind| **kind == NemesisKind::Pause) {
            *kind = NemesisKind::Suspend;
        }
    }
    kinds
}

/// Returns whether a kind is excluded, or contains the faults of one that is.
fn is_excluded(kind: NemesisKind, excluded: &[NemesisKind]) -> bool {
    excluded.iter().any(|other| *other == kind || KindRow::of(kind).contains.contains(other))
}

/// Returns an error if no kind of fault is left.
pub(crate) fn check_exclusions(settings: &Settings) -> Result<(), Failure> {
    let is_exclusion = |name: &KindName| matches!(name, KindName::Without(_));
    let excludes =
        !settings.faults.excluded.is_empty() || list_names_of_file(settings).iter().any(is_exclusion);
    if excludes && to_drawn(settings).iter().all(is_strategy) {
        return Err(Failure::usage(
            "--nemesis: every kind of fault that applies is excluded; exclude fewer kinds",
        ));
    }
    Ok(())
}

/// Returns the kinds of the system file, unless the user has named others.
fn list_names_of_file(settings: &Settings) -> &'static [KindName] {
    match settings.nodes.system_file() {
        Some(file) if settings.faults.kinds.iter().all(is_strategy) => &file.faults.kinds,
        Some(_) | None => &[],
    }
}

/// Returns whether the option or the system file names all kinds.
pub(crate) fn has_all(settings: &Settings) -> bool {
    settings.faults.has_all || list_names_of_file(settings).contains(&KindName::All)
}

/// Returns whether some runs of a hunt have the strict disk.
pub(crate) fn draws_disk(settings: &Settings) -> bool {
    has_all(settings) && settings.disk.is_none() && settings.nodes.system_file().is_some()
}

/// Returns the kinds of faults and the disk that a hunt leaves out, as far as its settings say.
pub(crate) fn list_untried(settings: &Settings) -> Vec<NotTried> {
    let mut entries = list_untried_among(&list_all(settings), settings);
    if settings.nodes.has_disks() && settings.disk != Some(DiskModel::Strict) && !draws_disk(settings) {
        entries.push(NotTried::new("the strict disk", "--disk=strict"));
    }
    entries
}

/// Returns an entry for each of these kinds that a hunt does not draw.
pub(crate) fn list_untried_among(kinds: &[NemesisKind], settings: &Settings) -> Vec<NotTried> {
    let drawn = to_drawn(settings);
    let is_drawn =
        |kind| drawn.contains(&kind) || (kind == NemesisKind::Pause && drawn.contains(&NemesisKind::Suspend));

    let mut entries = Vec::new();
    for kind in kinds.iter().copied().filter(|kind| !is_drawn(*kind)) {
        if is_excluded(kind, &settings.faults.excluded) || has_all(settings) {
            entries.push(NotTried::new(name_of(kind), "excluded"));
        } else {
            entries.push(NotTried::new(name_of(kind), "--nemesis all"));
        }
    }
    entries
}

/// Returns the default kinds that apply to the nodes.
fn list_usual(settings: &Settings) -> Vec<NemesisKind> {
    KindRow::list_kinds(Drawn::ByDefault).into_iter().filter(|kind| applies(*kind, settings)).collect()
}

/// Returns the kinds for which `all` stands.
fn list_all(settings: &Settings) -> Vec<NemesisKind> {
    let mut kinds = list_usual(settings);
    for row in KindRow::all().iter().filter(|row| row.drawn != Drawn::ByName) {
        if is_possible(row.kind, settings) && !kinds.contains(&row.kind) {
            kinds.push(row.kind);
        }
    }
    kinds
}

/// Returns whether a kind can take effect on the nodes if the user asks for it.
fn is_possible(kind: NemesisKind, settings: &Settings) -> bool {
    use NemesisKind::*;
    match (kind, settings.nodes) {
        (Skew, _) => true,
        (Reset | Split | SilentDrop | Lookups, NodeKind::Program { has_sockets, .. }) => has_sockets,
        // These may restart a program, which without a disk loses all that it has.
        (NewAddress, NodeKind::Program { has_sockets, has_disks }) => has_sockets && has_disks,
        (KillChild, NodeKind::Program { has_disks, .. }) => has_disks,
        _ => applies(kind, settings),
    }
}

/// Returns an error if the user asks for a long outage in a run that is too short for one.
pub(crate) fn check_long_outage(settings: &Settings) -> Result<(), Failure> {
    let kinds = &settings.faults.kinds;
    let is_demanded = kinds.contains(&NemesisKind::LongOutage) && !kinds.iter().any(is_strategy);
    let needed = MIN_LONG_OUTAGE_WINDOW + settings.faults.delay.unwrap_or_default();
    if is_demanded && settings.scenario_file.is_none() && settings.time_limit() < needed {
        return Err(Failure::usage(format!(
            "--nemesis: `long-outage` needs a run of at least {}; try --time-limit 300 --rate 0.2",
            format_span(needed)
        )));
    }
    Ok(())
}

/// Returns the kinds of the system file, or else the defaults that apply. The file may exclude some.
fn list_defaults(settings: &Settings) -> Vec<NemesisKind> {
    let mut kinds = Vec::new();
    let mut excluded = Vec::new();
    for name in settings.nodes.system_file().iter().flat_map(|file| &file.faults.kinds) {
        match name {
            KindName::All => kinds.extend(list_all(settings)),
            KindName::One(kind) => kinds.push(*kind),
            KindName::Without(kind) => excluded.push(kind.0),
        }
    }

    kinds.retain(|kind| !is_strategy(kind));
    if kinds.is_empty() {
        kinds = list_usual(settings);
    }

    kinds.retain(|kind| !is_excluded(*kind, &excluded));
    kinds
}

/// Returns whether a default kind can take effect on the nodes, and a correct one can survive it.
fn applies(kind: NemesisKind, settings: &Settings) -> bool {
    use NemesisKind::*;
    let nodes = settings.nodes;
    let is_rust = matches!(nodes, NodeKind::Rust);

    // A seed that draws only faults of missing links is wasted, which matters only for the costly runs with
    // disks.
    let has_peers = settings.node_count() > 1 || !nodes.has_disks();
    match kind {
        Partition => nodes.system_file().map_or(has_peers, Deployment::has_links_to_cut),
        Flaky | Slow => has_peers,
        // Without a disk, a program loses all that it has in a restart.
        Crash => is_rust || nodes.has_disks(),
        Skew | Kill => is_rust,
        ClockStep => !is_rust,
        Stall | KillInStall | CrashInStall => nodes.has_disks(),
        CrashAll | KillAll | CrashInSync | KillInSync | SlowSync | Disk | FullDisk => {
            nodes.has_disks() || settings.has_rust_files
        }
        // A program of `--bin` may have no TCP at all, so it gets these only on request.
        Reset | Split | SilentDrop | LongOutage => nodes.servers().is_some_and(|servers| {
            servers.has_any_server() && (servers.file.is_none() || servers.has_links_to_cut())
        }),
        Lookups => nodes.servers().is_some_and(Deployment::has_any_server),
        Stop | NewAddress | KillChild => nodes.servers().is_some_and(Deployment::has_servers_to_stop),
        PauseClients | OneClient => nodes.has_client_programs(),
        Action => nodes.servers().is_some_and(|deployment| !deployment.actions.is_empty()),
        Pause | Busy | Suspend | Wipe | Churn | Swarm | Reactive => true,
    }
}

#[cfg(test)]
mod tests {
    use NemesisKind::*;

    use super::*;

    fn list_hunted(nodes: NodeKind, given: &[NemesisKind], survives: &[FaultClass]) -> Vec<NemesisKind> {
        let mut settings = Settings { nodes, ..Settings::default() };
        settings.merge_system_file();
        settings.faults.kinds = given.to_vec();
        settings.faults.kinds = for_hunt(&settings, survives);
        to_drawn(&settings)
    }

    fn list_for_system(text: &str) -> Vec<NemesisKind> {
        let file = Deployment::parse("rumormill.toml".as_ref(), text.into()).unwrap();
        list_hunted(NodeKind::Servers(Box::leak(Box::new(file))), &[], &[])
    }

    #[test]
    fn nodes_get_only_the_faults_that_they_must_and_can_survive() {
        let survives = [FaultClass::Crash, FaultClass::Pause, FaultClass::Wipe];
        assert_eq!(list_hunted(NodeKind::Rust, &[], &survives), [Crash, Pause, Reactive, Swarm]);
        assert_eq!(
            list_hunted(NodeKind::Program { has_disks: false, has_sockets: true }, &[], &survives),
            [Suspend, Reactive, Swarm]
        );
    }

    #[test]
    fn the_users_kinds_and_strategy_replace_the_defaults() {
        assert_eq!(list_hunted(NodeKind::Rust, &[Wipe], &[]), [Wipe, Reactive, Swarm]);
        assert_eq!(list_hunted(NodeKind::Rust, &[Swarm], &[FaultClass::Slow]), [Swarm, Slow]);
        assert_eq!(list_for_system("roles.db.run = 'db'\nfaults.kinds = ['skew']"), [Reactive, Swarm, Skew]);
    }

    #[test]
    fn an_excluded_kind_takes_those_that_contain_it_with_it() {
        let kinds = list_for_system("roles.db.run = 'db'\nfaults.kinds = ['all', '-crash', '-clock-step']");
        assert!(kinds.contains(&FullDisk) && kinds.contains(&KillAll), "{kinds:?}");
        assert!(
            ![Crash, CrashAll, CrashInSync, CrashInStall, ClockStep].iter().any(|kind| kinds.contains(kind))
        );
    }

    #[test]
    fn a_single_server_has_cuts_only_if_it_has_clients() {
        let alone = list_for_system("roles.db.run = 'db'");
        let served = list_for_system("roles.db.run = 'db'\nclients = { run = 'client', requests = 'load' }");
        assert!(alone.contains(&CrashInSync), "{alone:?}");
        assert_eq!(
            served.into_iter().filter(|kind| !alone.contains(kind)).collect::<Vec<_>>(),
            [Partition, PauseClients, Reset, Split, OneClient, LongOutage]
        );
    }
}
