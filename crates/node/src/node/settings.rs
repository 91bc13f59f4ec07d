//! What a protocol says about its settings before a run: which of them it cannot use as written, and which
//! are periods of endless timers.
//!
//! This module knows no scenario.
//! Scenarios turn the answer into warnings, or refuse a period that no run could finish with.

use std::fmt::Display;

use crate::base::time::Span;

/// The findings of `Node::review_settings`.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct SettingsReview {
    /// Number of nodes in the cluster, if it is known.
    pub nodes: Option<u32>,
    /// The periods of timers that every node repeats for as long as it runs, with their keys.
    pub periods: Vec<(&'static str, Span)>,
    /// One sentence for each setting that is not used as written. It begins with the key.
    pub warnings: Vec<String>,
}

impl SettingsReview {
    /// Reviews the settings of `N` for a cluster of this size.
    pub fn of<N: super::Node>(config: &N::Config, nodes: Option<u32>) -> SettingsReview {
        let mut review = SettingsReview { nodes, periods: Vec::new(), warnings: Vec::new() };
        N::review_settings(config, &mut review);
        review
    }

    /// Records the period of a timer that every node repeats. `None` means never.
    pub fn add_period(&mut self, key: &'static str, period: Option<Span>) {
        if let Some(period) = period {
            self.periods.push((key, period));
        }
    }

    /// Records that the protocol uses another value than the one written.
    pub fn add_change(&mut self, key: &str, written: impl Display, used: impl Display, reason: &str) {
        self.warnings.push(format!("{key} is {written}, but runs as {used}: {reason}"));
    }

    /// Records that a setting has no effect.
    pub fn add_unused(&mut self, key: &str, reason: &str) {
        self.warnings.push(format!("{key} has no effect: {reason}"));
    }

    /// Records a change if a setting asks for more nodes than there are, not counting `excluded` of them,
    /// such as the node itself. The default is exempt: it is meant for clusters of every size.
    pub fn check_node_count(&mut self, key: &str, count: u32, default: u32, excluded: u32) {
        let Some(nodes) = self.nodes else { return };
        let available = nodes.saturating_sub(excluded);
        if count > available && count != default {
            self.add_change(key, count, available, "the cluster has no more nodes to choose from");
        }
    }
}
