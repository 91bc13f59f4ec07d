//! Features of Linux that a traced program has used, but that are refused or have no effect in virtual time.
//!
//! Most programs use some and do not depend on them. So only the report of a failing run names them.

use std::fmt;

use rumormill_node::base::id::NodeId;

/// Number of gaps that a warning names.
const MAX_NAMED_GAPS: usize = 8;

/// A call, option or flag that is not simulated.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Gap {
    /// A feature by its name in Linux's manual, such as `SO_SNDBUF` or `inotify_init`.
    Named(&'static str),
    /// A feature that has only a number, after its kind: "TCP option" and 99.
    Numbered(&'static str, u32),
    /// A feature whose use has failed with an error, such as `mount`.
    Refused(&'static str),
}

impl fmt::Display for Gap {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Gap::Named(name) | Gap::Refused(name) => f.write_str(name),
            Gap::Numbered(kind, number) => write!(f, "{kind} {number}"),
        }
    }
}

/// Returns one warning for all gaps of a run, or `None` if there are none.
/// Each gap comes with the first node that met it.
pub fn describe_gaps(gaps: &[(NodeId, Gap)]) -> Option<String> {
    let (first_node, _) = gaps.first()?;
    let is_one_node = gaps.iter().all(|(node, _)| node == first_node);
    let subject = if is_one_node { first_node.to_string() } else { "the nodes".to_owned() };
    let gaps: Vec<Gap> = gaps.iter().map(|(_, gap)| *gap).collect();
    Some(format!("{subject} {}", list_gaps(&gaps)?))
}

/// Names gaps in words that follow a subject. Returns `None` if there are none.
pub fn list_gaps(gaps: &[Gap]) -> Option<String> {
    let (refused, accepted): (Vec<Gap>, Vec<Gap>) =
        gaps.iter().partition(|gap| matches!(gap, Gap::Refused(_)));
    let mut parts = Vec::new();
    if !refused.is_empty() {
        parts.push(format!("tried what rumormill refuses: {}", join_names(&refused)));
    }

    if !accepted.is_empty() {
        parts
            .push(format!("used what virtual time accepts but does not simulate: {}", join_names(&accepted)));
    }

    (!parts.is_empty()).then(|| parts.join("; and "))
}

fn join_names(gaps: &[Gap]) -> String {
    let names: Vec<String> = gaps.iter().take(MAX_NAMED_GAPS).map(Gap::to_string).collect();
    match gaps.len() - names.len() {
        0 => names.join(", "),
        count => format!("{} and {count} more", names.join(", ")),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn one_warning_names_the_first_gaps() {
        let mut gaps = vec![(NodeId(1), Gap::Named("SO_SNDBUF"))];
        assert_eq!(describe_gaps(&[]), None);
        assert_eq!(
            describe_gaps(&gaps).unwrap(),
            "n1 used what virtual time accepts but does not simulate: SO_SNDBUF"
        );

        gaps.extend((1..=9).map(|number| (NodeId(0), Gap::Numbered("ioctl", number))));
        let text = describe_gaps(&gaps).unwrap();
        assert!(
            text.starts_with("the nodes used") && text.ends_with("ioctl 6, ioctl 7 and 2 more"),
            "{text}"
        );
    }
}
