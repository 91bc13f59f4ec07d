//! What saves an async node from writing glue for its workload.

use std::future::pending;
use std::time::Duration;

use rumormill::run::assert_seeds_pass;
use rumormill_node::workload::{channel, replicated_log};
use rumormill_tokio::prelude::*;
use rumormill_tokio::{Inbox, Proposals, RequestOf, ResponseOf};
use tokio::time::timeout;

use crate::script::run;

struct Datagrams(Host<Datagrams>);

impl AsyncNode for Datagrams {
    type Workload = channel::Channel;
    type Config = ();
    type Message = channel::Message;
    type Durable = ();

    async fn start(host: Host<Self>) -> Self {
        Datagrams(host)
    }

    async fn on_request(&self, request: RequestOf<Self>) -> Result<ResponseOf<Self>, Rejection> {
        let channel::Request::Send { message } = request;
        self.0.send(self.0.neighbours()[0], message);
        Ok(channel::Response::SendOk)
    }

    async fn on_message(&self, _: NodeId, message: channel::Message) -> Option<channel::Message> {
        let mut inbox = Inbox::new(&self.0);
        for piece in message.to_bytes().chunks(100) {
            inbox.receive(piece);
        }
        None
    }
}

#[test]
fn an_inbox_reports_whole_messages() {
    let scenario = r#"{ "name": "inbox", "nodes": 2, "protocol": { "own": null }, "workload": { "channel": { "time_limit": "1s" } } }"#;
    assert_seeds_pass::<Async<Datagrams>>(scenario, 0..1);
}

struct LoneLog(Host<LoneLog>, Proposals<LoneLog>);

impl AsyncNode for LoneLog {
    type Workload = replicated_log::ReplicatedLog;
    type Config = ();
    type Message = ();
    type Durable = u64;

    async fn start(host: Host<Self>) -> Self {
        LoneLog(host.clone(), Proposals::new(&host))
    }

    async fn on_request(&self, request: RequestOf<Self>) -> Result<ResponseOf<Self>, Rejection> {
        let replicated_log::Request::Propose { value } = request;
        let response = self.1.insert(value);
        let index = self.0.disk(|length| std::mem::replace(length, *length + 1));
        let proposals = self.1.clone();
        tokio::spawn(async move { proposals.commit(index, Some(value)) });
        Ok(response.await)
    }
}

#[test]
fn a_commit_answers_its_proposal() {
    let scenario = r#"{ "name": "log", "nodes": 1, "protocol": { "own": null }, "workload": { "replicated-log": { "time_limit": "1s" } } }"#;
    assert_seeds_pass::<Async<LoneLog>>(scenario, 0..1);
}

#[test]
fn a_timeout_becomes_an_indefinite_rejection() {
    let result: Result<(), Rejection> =
        run(0, async |_| Ok(timeout(Duration::from_secs(1), pending()).await?));
    assert_eq!(result.unwrap_err().code, ErrorCode::Timeout);
}

#[test]
fn times_and_members_have_the_usual_accessors() {
    assert_eq!(Time::from_nanos(2_999_999).as_millis(), 2);
    assert_eq!(run(0, async |host| host.nodes().len()), 3);
}
