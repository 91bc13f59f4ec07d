//! Searches three Raft nodes on hyper for a planted bug, and exits with 1 if it finds a failure.
//! Usage: host-raft BUG SEED [SECONDS]. With a time, it runs a whole test with that budget.

use std::cell::RefCell;
use std::process::ExitCode;
use std::rc::Rc;
use std::time::Duration;

use rumormill_hosts::{Budget, Fault, OrUnknown as _, Result, Sim, Test, probes};
use tokio::time::{Instant, sleep};

mod http;
mod raft;

use http::Peer;
use raft::{Answer, Bug, Command, Disk, NODE_COUNT, Question};

const REQUEST_TIMEOUT: Duration = Duration::from_secs(1);
const RETRY_PAUSE: Duration = Duration::from_millis(20);

struct Client {
    leader: usize,
    peer: Peer,
}

impl Client {
    /// Asks one node after another for as long as they say that they do not lead.
    async fn execute(&mut self, command: Command) -> Result<Option<u64>> {
        let deadline = Instant::now() + REQUEST_TIMEOUT;
        while Instant::now() < deadline {
            let answer = self.peer.call(&Question::Client(command), REQUEST_TIMEOUT).await;
            if let Ok(Answer::Value(value)) = answer {
                return Ok(value);
            }

            self.leader = (self.leader + 1) % NODE_COUNT;
            self.peer = Peer::new(self.leader);
            answer.or_unknown()?;
            sleep(RETRY_PAUSE).await;
        }
        Err("no node leads").or_unknown()
    }
}

fn add_cluster(sim: &mut Sim, bug: Bug) {
    let disks: [Rc<RefCell<Disk>>; NODE_COUNT] = Default::default();
    sim.warmup(Duration::from_millis(500));
    sim.hosts("raft", NODE_COUNT, async move |me| Ok(raft::run(me, bug, Rc::clone(&disks[me])).await?))
        .with_faults([Fault::Kill, Fault::Crash]);
    sim.clients("app", 2, async |leader| Ok(Client { leader, peer: Peer::new(leader) }))
        .step("set", async |client, step| {
            client.execute(Command::Write(step.register("k").begin_write())).await.map(drop)
        })
        .step("get", async |client, step| {
            step.register("k").record_read(client.execute(Command::Read).await?);
            Ok(())
        });
}

fn main() -> ExitCode {
    let arguments: Vec<_> = std::env::args().collect();
    let bug: Bug = serde_json::from_value(arguments[1].clone().into()).expect("the name of a bug");
    let test =
        Test::new("raft", move |sim| add_cluster(sim, bug)).seed(arguments[2].parse().expect("a seed"));
    if let Some(seconds) = arguments.get(3) {
        test.assert_pass_within(Budget::Seconds(seconds.parse().expect("a number of seconds")));
        return ExitCode::SUCCESS;
    }

    let Some(problem) = probes::find_problem(test, Budget::Cases(u32::MAX)) else {
        return ExitCode::SUCCESS;
    };
    println!("{problem}");
    ExitCode::FAILURE
}
