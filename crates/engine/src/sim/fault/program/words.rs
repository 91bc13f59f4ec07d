//! The faults of programs in the words of reports, diagrams and pages.

use super::OTHER_FAULT;
use crate::base::text::{format_count, printable};
use crate::base::time::Span;
use crate::sim::fault::FaultKind;
use crate::sim::fault::machine::{BadLookups, ClockStep, LookupError};
use crate::sim::fault::system::{Direction, OneClient};

/// What reports call a fault.
pub struct FaultName {
    /// The words after "a".
    pub singular: &'static str,
    /// The words for such faults together.
    pub plural: &'static str,
}

/// Returns what a fault of programs is called.
pub fn name_program_fault(fault: &FaultKind) -> FaultName {
    let [singular, plural] = match fault {
        FaultKind::Reset(_) => ["connection reset", "connection resets"],
        FaultKind::Split(_) => ["period of split TCP data", "split TCP data"],
        FaultKind::Stop(_) => ["stop by a signal", "stops by a signal"],
        FaultKind::ClockStep(_) => ["clock step", "clock steps"],
        FaultKind::FullDisk(_) => ["full disk", "full disks"],
        FaultKind::Lookups(bad) if bad.error.is_some() => {
            ["failure of DNS look-ups", "failures of DNS look-ups"]
        }
        FaultKind::Lookups(_) => ["delay of DNS look-ups", "delays of DNS look-ups"],
        FaultKind::NewAddress(_) => ["restart with a new address", "restarts with a new address"],
        FaultKind::SilentDrop(_) => ["silently dropped connection", "silently dropped connections"],
        FaultKind::KillChild(_) => ["kill of a child process", "kills of child processes"],
        FaultKind::OneClient(one) if one.cut.is_some() => ["cut of one client", "cuts of one client"],
        FaultKind::OneClient(_) => ["pause of one client", "pauses of one client"],
        _ => unreachable!("{OTHER_FAULT}"),
    };
    FaultName { singular, plural }
}

/// Returns a sentence about what a fault of programs does.
pub(crate) fn describe_beginning(fault: &FaultKind) -> String {
    match fault {
        FaultKind::Reset(tcp) => {
            format!("a connection {} is reset{}", tcp.describe_ends(), tcp.describe_moment())
        }
        FaultKind::Split(tcp) => format!("TCP data {} arrives in parts", tcp.describe_ends()),
        FaultKind::Stop(stop) => {
            let verb = if stop.nodes.iter().nth(1).is_some() { "are" } else { "is" };
            format!("{} {verb} stopped by a signal", stop.nodes)
        }
        FaultKind::ClockStep(step) => describe_step(step),
        FaultKind::FullDisk(full) => match full.free {
            None => format!("the disk of {} is full", full.nodes),
            Some(free) => format!("the disk of {} is full but for {free}", full.nodes),
        },
        FaultKind::Lookups(bad) => describe_lookups(bad),
        FaultKind::NewAddress(new) => {
            let verb = if new.nodes.iter().nth(1).is_some() { "move" } else { "moves" };
            format!("{} {verb} to a new address", new.nodes)
        }
        FaultKind::SilentDrop(tcp) => {
            format!("a connection {} goes silent{}", tcp.describe_ends(), tcp.describe_moment())
        }
        FaultKind::KillChild(kill) => {
            let name = kill.name.as_ref().map(|name| format!(" ({})", printable(name)));
            format!("a child process of {}{} is killed", kill.nodes, name.unwrap_or_default())
        }
        FaultKind::OneClient(one) => describe_client(one),
        _ => unreachable!("{OTHER_FAULT}"),
    }
}

/// Returns a sentence about the end of a fault of programs.
/// Returns `None` if its end needs no words: the fault hits only once, or its nodes simply start again.
pub fn describe_end(fault: &FaultKind) -> Option<String> {
    Some(match fault {
        FaultKind::Split(_) => "TCP data arrives whole again".to_owned(),
        FaultKind::Stop(stop) => format!("{} may start again", stop.nodes),
        FaultKind::ClockStep(step) => {
            // The end undoes the step, so the clock moves the opposite way.
            let way = if step.by.as_nanos() < 0 { "forward" } else { "back" };
            format!("the clock of {} steps {way} to the right time", step.on.describe(&step.nodes))
        }
        FaultKind::FullDisk(full) => format!("the disk of {} has space again", full.nodes),
        FaultKind::Lookups(_) => "DNS look-ups work again".to_owned(),
        FaultKind::OneClient(one) if one.cut.is_some() => "the client's packets pass again".to_owned(),
        FaultKind::OneClient(_) => "the client resumes".to_owned(),
        _ => return None,
    })
}

fn describe_step(ClockStep { nodes, on, by, after_reads }: &ClockStep) -> String {
    let way = if by.as_nanos() < 0 { "back" } else { "forward" };
    let size = Span::from_nanos(by.as_nanos().unsigned_abs());
    let moment = after_reads.map(|count| format!(" after {}", format_count(count.into(), "read")));
    format!("the clock of {} steps {way} by {size}{}", on.describe(nodes), moment.unwrap_or_default())
}

fn describe_lookups(BadLookups { nodes, on, error, delay }: &BadLookups) -> String {
    let hosts = on.describe(nodes);
    let code = match error {
        None => return format!("DNS look-ups by {hosts} take {delay}"),
        Some(LookupError::Servfail) => "SERVFAIL",
        Some(LookupError::Nxdomain) => "NXDOMAIN",
    };
    let wait = if delay.is_zero() { String::new() } else { format!(" after {delay}") };
    format!("DNS look-ups by {hosts} fail with {code}{wait}")
}

fn describe_client(OneClient { nodes, client, cut, .. }: &OneClient) -> String {
    let client = client.map_or("one client".to_owned(), |number| format!("the client c{number}"));
    match cut {
        None => format!("{client} of {nodes} is paused"),
        Some(Direction::Both) => format!("{client} is cut off from {nodes}"),
        Some(Direction::Requests) => format!("requests of {client} do not reach {nodes}"),
        Some(Direction::Responses) => format!("responses of {nodes} do not reach {client}"),
    }
}
