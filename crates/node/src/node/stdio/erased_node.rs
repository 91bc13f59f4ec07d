//! A type-erased node for the stdio host. Only this part of the host is compiled for each node type.

use std::any::Any;

use serde_json::value::RawValue;

use crate::base::id::{ClientId, Members, NodeId};
use crate::base::time::Time;
use crate::node::data_folder::{DataError, DataFolder, encode_state};
use crate::node::driver::{Action, Driver};
use crate::node::file_support::{Root, enter, has_files};
use crate::node::log::LogLine;
use crate::node::missing_durable::detect_missing_durable;
use crate::node::roles::layout::{RoleLayout, show_role_names};
use crate::node::service::{Answer, Service};
use crate::node::wall_clock::WallClock;
use crate::node::wire::{DecodeError, NotSerializable, check_round_trip, decode};
use crate::node::{Node, Rejection, RequestOf};

/// An effect that the host must apply, with its body as JSON. Timers and events never reach the host.
pub(super) enum WireEffect {
    Send(NodeId, String),
    Reply(u64, String),
    Reject(u64, Rejection),
    /// A request to a service, as (service, the number of the question, body).
    Ask(Service, u64, String),
    /// Store the durable state before the next effect, or stop at this error.
    Store(Result<Box<RawValue>, DataError>),
    /// Report that a message cannot be sent as JSON, or the response to the call with this number.
    Unsendable(Option<u64>, NotSerializable),
}

/// A type-erased node.
/// The host fetches the effects that the node requests with [`take_effects`](ErasedNode::take_effects).
pub(super) trait ErasedNode {
    /// Starts the node, from the state in the folder if there is one.
    ///
    /// The effects of a first start are applied only at the next input or after a delay, because peers may
    /// not have started yet.
    fn start(
        &mut self,
        me: NodeId,
        names: &[String],
        folder: Option<&mut DataFolder>,
        wall_clock: WallClock,
        now: Time,
    ) -> Result<(), DataError>;

    /// Returns whether the node has a durable state or files.
    fn needs_disk(&self) -> bool;

    /// Returns the roles of the protocol, if it has any.
    fn role_layout(&self) -> Option<RoleLayout>;

    /// Returns whether a message with the `type` `tag` is a client's request or Maelstrom's `topology`, and
    /// so not from a peer.
    fn is_request(&self, tag: &str, body: &str) -> bool;

    /// Passes a peer's message to the node.
    ///
    /// # Errors
    /// If the body is not a message of the protocol.
    fn on_message(&mut self, from: NodeId, tag: &str, body: &str, now: Time) -> Result<(), DecodeError>;

    /// Passes a client's request to the node.
    ///
    /// # Errors
    /// If the body is not a request of the workload.
    fn on_request(
        &mut self,
        client: ClientId,
        call: u64,
        tag: &str,
        body: &str,
        now: Time,
    ) -> Result<(), DecodeError>;

    fn on_topology(&mut self, neighbours: Vec<NodeId>, now: Time);

    /// Does what [`Driver::find_asked_service`] does.
    fn find_asked_service(&self, question: u64) -> Option<Service>;

    /// Passes a service's answer to the node.
    fn answer(&mut self, service: Service, question: u64, answer: Result<Answer, Rejection>, now: Time);

    fn fire_timers(&mut self, now: Time);

    /// Does what [`Driver::sleep_if_idle`] does.
    fn sleep_if_idle(&mut self, now: Time, sleep: &mut dyn FnMut()) -> bool;

    /// Returns the time at which the next timer is due.
    fn next_timer(&self) -> Option<Time>;

    /// Returns the effects that the node has requested since the last call of this function.
    fn take_effects(&mut self) -> Vec<WireEffect>;

    /// Returns the notes that the node has written since the last call of this function.
    fn take_notes(&mut self) -> Vec<LogLine>;

    /// Returns the node, if it has started.
    fn node(&self) -> Option<&dyn Any>;
}

/// A node of a concrete type, with the state that its host keeps for it.
pub(super) struct HostedNode<N: Node> {
    config: N::Config,
    seed: u64,
    has_folder: bool,
    driver: Option<Driver<N>>,
}

impl<N: Node> HostedNode<N> {
    pub(super) fn new(config: N::Config, seed: u64) -> HostedNode<N> {
        HostedNode { config, seed, has_folder: false, driver: None }
    }

    fn driver(&mut self) -> &mut Driver<N> {
        self.driver.as_mut().expect("the host starts the node before it passes an input")
    }
}

/// Starts a node whose state will be stored. Returns an error if the node has no method for that state.
fn start_storing<N: Node>(start: impl FnOnce() -> Driver<N>) -> Result<Driver<N>, DataError> {
    let mut started = None;
    let missing = detect_missing_durable(|| {
        let driver = started.insert(start());
        // A node that syncs passes its state itself.
        if !N::DURABILITY.needs_sync() {
            driver.node().to_durable();
        }
    });

    match missing {
        Some(type_name) => Err(DataError::MissingMethod { type_name }),
        None => Ok(started.expect("the detection runs its work")),
    }
}

impl<N: Node> ErasedNode for HostedNode<N> {
    fn start(
        &mut self,
        me: NodeId,
        names: &[String],
        folder: Option<&mut DataFolder>,
        wall_clock: WallClock,
        now: Time,
    ) -> Result<(), DataError> {
        // The stored state may contain ids that the node has printed.
        let _names = show_role_names::<N>(&self.config, names.len() as u32);
        self.has_folder = folder.is_some();
        let earlier_starts = folder.as_deref().map_or(0, DataFolder::starts);
        let files = Root::of_served::<N>(folder.as_deref())?;
        let stored = match folder {
            Some(folder) => folder.load(&names[me.index()], names)?,
            None => N::Durable::default(),
        };

        let config = self.config.clone();
        let members = Members::all(names.len() as u32);
        let seed = self.seed;
        let start = move || {
            let mut driver = Driver::<N>::start_held(config, stored, me, members, seed, now, wall_clock);
            // The effects of a first start are held back, because peers may not have started yet.
            if earlier_starts > 0 {
                driver.release_start(now);
            }
            driver
        };

        let _files = files.as_ref().map(enter);
        self.driver = Some(if self.has_folder { start_storing(start)? } else { start() });
        Ok(())
    }

    fn needs_disk(&self) -> bool {
        size_of::<N::Durable>() > 0 || has_files::<N>()
    }

    fn role_layout(&self) -> Option<RoleLayout> {
        RoleLayout::of::<N>(&self.config)
    }

    fn is_request(&self, tag: &str, body: &str) -> bool {
        tag == "topology" || !matches!(decode::<RequestOf<N>>(tag, body), Err(DecodeError::Unknown(_)))
    }

    fn on_message(&mut self, from: NodeId, tag: &str, body: &str, now: Time) -> Result<(), DecodeError> {
        let message = decode(tag, body)?;
        self.driver().message(from, message, now).map_err(|error| DecodeError::Malformed(error.to_string()))
    }

    fn on_request(
        &mut self,
        client: ClientId,
        call: u64,
        tag: &str,
        body: &str,
        now: Time,
    ) -> Result<(), DecodeError> {
        self.driver().request_from(client, call, decode(tag, body)?, now);
        Ok(())
    }

    fn on_topology(&mut self, neighbours: Vec<NodeId>, now: Time) {
        self.driver().topology(neighbours, now);
    }

    fn find_asked_service(&self, question: u64) -> Option<Service> {
        self.driver.as_ref()?.find_asked_service(question)
    }

    fn answer(&mut self, service: Service, question: u64, answer: Result<Answer, Rejection>, now: Time) {
        self.driver().answer(service, question, answer, now);
    }

    fn fire_timers(&mut self, now: Time) {
        if let Some(driver) = &mut self.driver {
            driver.fire_timers(now);
        }
    }

    fn sleep_if_idle(&mut self, now: Time, sleep: &mut dyn FnMut()) -> bool {
        self.driver.as_mut().is_some_and(|driver| driver.sleep_if_idle(now, sleep))
    }

    fn next_timer(&self) -> Option<Time> {
        self.driver.as_ref()?.next_timer()
    }

    fn take_effects(&mut self) -> Vec<WireEffect> {
        if !self.has_folder {
            self.driver().skip_stores();
        }

        let mut effects = Vec::new();
        while let Some(action) = self.driver().next_action() {
            let call = if let Action::Reply(call, _) = &action { Some(*call) } else { None };
            let effect = match action {
                Action::Store(state) => Ok(WireEffect::Store(encode_state(&state))),
                Action::Send(to, message) => {
                    check_round_trip(&message).map(|body| WireEffect::Send(to, body))
                }
                Action::Reply(call, Ok(response)) => {
                    check_round_trip(&response).map(|body| WireEffect::Reply(call, body))
                }
                Action::Reply(call, Err(rejection)) => Ok(WireEffect::Reject(call, rejection)),
                Action::Ask(service, id, ask) => {
                    check_round_trip(&*ask).map(|body| WireEffect::Ask(service, id, body))
                }
                Action::Emit(_) => continue,
            };
            effects.push(effect.unwrap_or_else(|error| WireEffect::Unsendable(call, error)));
        }
        effects
    }

    fn take_notes(&mut self) -> Vec<LogLine> {
        self.driver.as_mut().map_or_default(Driver::take_notes)
    }

    fn node(&self) -> Option<&dyn Any> {
        Some(self.driver.as_ref()?.node())
    }
}
