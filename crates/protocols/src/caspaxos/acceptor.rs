//! The acceptor of a CASPaxos node: what it has promised and accepted for each key.
//! This is all that must survive a crash.

use rumormill_node::id::NodeId;
use rumormill_node::value::Value;
use serde::{Deserialize, Serialize};

use super::register::Register;

/// The rank of a proposal: the greater ballot wins.
/// No ballot is used twice, even after a lost disk, because `life` is random.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct Ballot {
    /// The round number. A proposer picks one above all rounds that it has seen.
    pub round: u64,
    /// The proposer.
    pub node: NodeId,
    /// The proposer's incarnation: a random number below 2^53 that it draws at each start.
    pub life: u64,
    /// Numbers the consecutive proposals that reuse the promises of one phase 1.
    pub step: u64,
}

impl Ballot {
    /// A ballot that is smaller than the ballot of any proposal.
    pub(super) const NONE: Ballot = Ballot { round: 0, node: NodeId(0), life: 0, step: 0 };
}

/// The acceptor's state for one key.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub(super) struct AcceptorSlot {
    key: Value,
    /// The node accepts no proposal with a ballot smaller than this.
    promised: Ballot,
    /// The ballot of the last accepted proposal.
    pub(super) accepted: Ballot,
    /// The register in the last accepted proposal.
    pub(super) register: Register,
}

/// The acceptor's state for all keys, sorted by key.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct Acceptor(Vec<AcceptorSlot>);

/// The outcome of a request to promise or accept.
/// The error holds the greater ballot that the acceptor has already promised.
pub(super) type Vote<T> = Result<T, Ballot>;

impl Acceptor {
    /// Returns the state for a key, and creates it if the key is new.
    fn slot(&mut self, key: &Value) -> &mut AcceptorSlot {
        let index = match self.0.binary_search_by(|slot| slot.key.cmp(key)) {
            Ok(index) => index,
            Err(index) => {
                let slot = AcceptorSlot {
                    key: key.clone(),
                    promised: Ballot::NONE,
                    accepted: Ballot::NONE,
                    register: Register::default(),
                };
                self.0.insert(index, slot);
                index
            }
        };
        &mut self.0[index]
    }

    /// Returns the smallest ballot that the node still accepts.
    pub(super) fn promised(&mut self, key: &Value) -> Ballot {
        self.slot(key).promised
    }

    /// Promises to accept no proposal with a smaller ballot.
    /// Returns the last accepted register with its ballot.
    pub(super) fn promise(&mut self, key: &Value, ballot: Ballot) -> Vote<(Ballot, Register)> {
        let slot = self.slot(key);
        if slot.promised > ballot {
            return Err(slot.promised);
        }
        slot.promised = ballot;
        Ok((slot.accepted, slot.register.clone()))
    }

    /// Accepts a proposal, unless a greater ballot was promised.
    pub(super) fn accept(&mut self, key: &Value, ballot: Ballot, register: &Register) -> Vote<()> {
        let slot = self.slot(key);
        if slot.promised > ballot {
            return Err(slot.promised);
        }

        slot.promised = ballot;
        slot.accepted = ballot;
        slot.register = register.clone();
        Ok(())
    }
}
