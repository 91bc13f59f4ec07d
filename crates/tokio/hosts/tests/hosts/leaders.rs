//! The search takes one leader after another away, and knows no protocol for that.

use std::cell::Cell;
use std::rc::Rc;
use std::time::Duration;

use rumormill_hosts::probes::find_problem;
use rumormill_hosts::{Budget, Result, Sim, Test, address};
use tokio::net::UdpSocket;
use tokio::time::{Instant, timeout_at};

use crate::assert_says;

const NODES: [&str; 3] = ["node0:7", "node1:7", "node2:7"];
const HEARTBEAT_INTERVAL: Duration = Duration::from_millis(50);

/// A follower takes a term for short if it has got at most so many of its heartbeats.
const SHORT_TERM_HEARTBEATS: u32 = 3;

/// Follows the leader with the highest term, or leads after a silence. A heartbeat has the term, and the
/// number of short terms in a row before it.
async fn elect(me: usize, longest_streak: Rc<Cell<u8>>) -> Result {
    let socket = UdpSocket::bind("0.0.0.0:7").await?;
    let patience = (6 + me as u32) * HEARTBEAT_INTERVAL;
    let mut heartbeat = [0_u8; 2];
    let mut heard_count = 0;
    let mut is_leader = false;
    let mut due = Instant::now() + patience;
    loop {
        let mut received = [0; 2];
        if timeout_at(due, socket.recv_from(&mut received)).await.is_ok() {
            if received[0] > heartbeat[0] || (received[0] == heartbeat[0] && !is_leader) {
                heard_count = if received == heartbeat { heard_count + 1 } else { 1 };
                heartbeat = received;
                is_leader = false;
                due = Instant::now() + patience;
            }
            continue;
        }

        if !std::mem::replace(&mut is_leader, true) {
            let streak =
                if (1..=SHORT_TERM_HEARTBEATS).contains(&heard_count) { heartbeat[1] + 1 } else { 0 };
            heartbeat = [heartbeat[0].saturating_add(1), streak];
            longest_streak.update(|longest| longest.max(streak));
        }
        for node in (0..NODES.len()).filter(|node| *node != me) {
            socket.send_to(&heartbeat, address(NODES[node])).await?;
        }
        due = Instant::now() + HEARTBEAT_INTERVAL;
    }
}

fn add_cluster(sim: &mut Sim) {
    let longest_streak = Rc::new(Cell::new(0));
    let of_nodes = Rc::clone(&longest_streak);
    sim.hosts("node", NODES.len(), async move |me| elect(me, Rc::clone(&of_nodes)).await);
    sim.clients("app", 4, async move |_| Ok(Rc::clone(&longest_streak))).step("look", async |streak, _| {
        if streak.get() < 3 { Ok(()) } else { Err("three short terms in a row".into()) }
    });
}

#[test]
fn three_leaders_in_a_row_are_taken_away_right_after_their_elections() {
    let problem = find_problem(Test::new("leaders", add_cluster).seed(1), Budget::Cases(10));
    assert_says(problem.as_deref(), &["three short terms in a row"]);
}
