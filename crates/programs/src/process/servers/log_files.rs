//! Adds the lines that a server writes to its log files to the log of its node.

use rumormill_node::base::text::log_line::{clean as clean_log_line, decode as decode_log_line};
use rumormill_node::id::NodeId;

use super::exits::find_end_of_server;
use super::site::Site;

/// Adds what a node has written to its log files in this step to its log. A line that it has also printed
/// counts once.
pub(super) fn read_log_files(site: &mut Site, node: NodeId) {
    let has_ended = find_end_of_server(site, node).is_some();
    let (Some(disks), Some(shell)) = (&site.machines.disks, site.machines.processes.get_mut(&node)) else {
        return;
    };

    if has_ended {
        disks.end_log_lines(node);
    }

    let text = disks.take_log_lines(node);
    if text.is_empty() {
        return;
    }

    let log = &mut shell.process.stderr_log;
    let printed = log.collect_lines_of_step();
    let mut insert = || {
        for line in text.split_inclusive(|byte| *byte == b'\n') {
            if printed.is_empty() || !printed.contains(&clean_log_line(&decode_log_line(line))) {
                log.insert_line(line);
            }
        }
    };

    match &site.log_patterns {
        Some(patterns) => patterns.with_open_line_aside(node, insert),
        None => insert(),
    }
}
