//! The kinds of faults that a test or a hunt draws: those that the user names, or else the defaults that apply to the nodes.

use rumormill_core::internal::{DEFAULT_KINDS, MIN_LONG_OUTAGE_WINDOW};

use crate::base::rounded::format_span;
use crate::campaign::settings::{NodeKind, Settings};
use crate::deployment::{Deployment, KindName};
use crate::failure::Failure;
use crate::sim::fault::NemesisKind;
use crate::sim::network::Profile;
use crate::workload::FaultClass;

/// The kinds that are no faults, but say how the other kinds are combined.
const STRATEGIES: [NemesisKind; 2] = [NemesisKind::Reactive, NemesisKind::Swarm];

/// The kinds that `all` adds to the defaults. It leaves out `wipe`, which destroys synced data, and the variants of crashes and pauses.
const FURTHER_KINDS: [NemesisKind; 11] = {
    use NemesisKind::*;
    [Reset, Split, Skew, ClockStep, Disk, CrashInStall, FullDisk, Lookups, NewAddress, SilentDrop, KillChild]
};

pub(crate) fn is_strategy(kind: &NemesisKind) -> bool {
    STRATEGIES.contains(kind)
}

/// Returns the class under which a workload says whether its protocols must survive a kind. `None` if all must.
pub(crate) fn to_class(kind: NemesisKind) -> Option<FaultClass> {
    use NemesisKind::*;
    match kind {
        Partition => Some(FaultClass::Partition),
        Crash | Churn | Disk | FullDisk | CrashAll | CrashInSync | CrashInStall => Some(FaultClass::Crash),
        Kill | KillAll | KillInSync | KillInStall | Stop | NewAddress | KillChild | LongOutage => {
            Some(FaultClass::Kill)
        }
        Pause | PauseClients | OneClient => Some(FaultClass::Pause),
        Wipe => Some(FaultClass::Wipe),
        Flaky => Some(FaultClass::Flaky),
        Slow => Some(FaultClass::Slow),
        Skew | ClockStep => Some(FaultClass::Skew),
        Suspend => Some(FaultClass::Suspend),
        Stall | SlowSync | Action | Reset | Split | SilentDrop | Lookups | Swarm | Reactive => None,
    }
}

/// Returns whether programs have disks, and the settings name only strategies.
pub(crate) fn is_open_with_disks(settings: &Settings) -> bool {
    let kinds = &settings.faults.kinds;
    settings.nodes.has_disks() && !kinds.is_empty() && kinds.iter().all(is_strategy)
}

/// Returns the kinds that a hunt names: both strategies unless the user has chosen one, and the defaults unless the user has chosen faults.
///
/// `survives` is what the workload demands. With disks the faults stay open, as in a test.
pub(crate) fn for_hunt(settings: &Settings, survives: &[FaultClass]) -> Vec<NemesisKind> {
    let mut kinds = settings.faults.kinds.clone();
    if kinds.iter().all(is_strategy) && !settings.nodes.has_disks() {
        let is_fair = |kind: &NemesisKind| to_class(*kind).is_none_or(|class| survives.contains(&class));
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
    let mut added = if is_open_with_disks(settings) { list_defaults(settings) } else { Vec::new() };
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

/// Returns the kinds that `all` would add to a hunt of programs.
pub(crate) fn list_untried(settings: &Settings) -> Vec<NemesisKind> {
    if matches!(settings.nodes, NodeKind::Rust) {
        return Vec::new();
    }
    let drawn = to_drawn(settings);
    let is_drawn =
        |kind| drawn.contains(&kind) || (kind == NemesisKind::Pause && drawn.contains(&NemesisKind::Suspend));
    list_all(settings).into_iter().filter(|kind| !is_drawn(*kind)).collect()
}

/// Returns the kinds for which `all` stands.
fn list_all(settings: &Settings) -> Vec<NemesisKind> {
    let mut kinds = Vec::from_iter(DEFAULT_KINDS.into_iter().filter(|kind| applies(*kind, settings)));
    for kind in FURTHER_KINDS {
        if is_possible(kind, settings) && !kinds.contains(&kind) {
            kinds.push(kind);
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

/// Returns the kinds of the system file, or else those of [`DEFAULT_KINDS`] that apply.
fn list_defaults(settings: &Settings) -> Vec<NemesisKind> {
    let mut kinds = Vec::new();
    for name in settings.nodes.system_file().iter().flat_map(|file| &file.faults.kinds) {
        match name {
            KindName::All => kinds.extend(list_all(settings)),
            KindName::One(kind) => kinds.push(*kind),
        }
    }
    kinds.retain(|kind| !is_strategy(kind));
    if kinds.is_empty() {
        kinds.extend(DEFAULT_KINDS.into_iter().filter(|kind| applies(*kind, settings)));
    }
    kinds
}

/// Returns whether a default kind can take effect on the nodes, and a correct one can survive it.
fn applies(kind: NemesisKind, settings: &Settings) -> bool {
    use NemesisKind::*;
    let nodes = settings.nodes;
    let is_rust = matches!(nodes, NodeKind::Rust);
    // A seed that draws only faults of missing links is wasted, which matters only for the costly runs with disks.
    let has_peers = settings.node_count() > 1 || !nodes.has_disks();
    match kind {
        Partition => nodes.system_file().map_or(has_peers, Deployment::has_links_to_cut),
        Flaky | Slow => has_peers,
        // Without a disk, a program loses all that it has in a restart.
        Crash => is_rust || nodes.has_disks(),
        Skew | Kill => is_rust,
        ClockStep => !is_rust,
        CrashAll | KillAll | CrashInSync | KillInSync | SlowSync | Stall | KillInStall | CrashInStall
        | Disk | FullDisk => nodes.has_disks(),
        // A program of `--bin` may have no TCP at all, so it gets these only on request.
        Reset | Split | SilentDrop | LongOutage => nodes.servers().is_some_and(|servers| {
            servers.has_any_server() && (servers.file.is_none() || servers.has_links_to_cut())
        }),
        Lookups => nodes.servers().is_some_and(Deployment::has_any_server),
        Stop | NewAddress | KillChild => nodes.servers().is_some_and(Deployment::has_servers_to_stop),
        PauseClients | OneClient => nodes.has_client_programs(),
        Action => nodes.servers().is_some_and(|deployment| !deployment.actions.is_empty()),
        Pause | Suspend | Wipe | Churn | Swarm | Reactive => true,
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
    fn a_single_server_has_cuts_only_if_it_has_clients() {
        let alone = list_for_system("roles.db.run = 'db'");
        let served = list_for_system("roles.db.run = 'db'\nclients = { run = 'client', requests = 'load' }");
        assert!(alone.contains(&CrashInSync), "{alone:?}");
        assert_eq!(
            Vec::from_iter(served.into_iter().filter(|kind| !alone.contains(kind))),
            [Partition, PauseClients, Reset, Split, OneClient, LongOutage]
        );
    }
}
