//! The state machine that the replicas run. It knows nothing about replication or tests.

use serde::{Deserialize, Serialize};

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(crate) struct Accounts([u64; 3]);

#[derive(Clone, Copy, Debug, PartialEq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum Request {
    Transfer { from: u64, to: u64, amount: u64 },
    Read,
}

#[derive(Clone, Debug, PartialEq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum Response {
    TransferOk,
    Declined,
    ReadOk { balances: [u64; 3] },
}

impl Default for Accounts {
    fn default() -> Accounts {
        Accounts([10; 3])
    }
}

impl Accounts {
    pub(crate) fn execute(&mut self, request: &Request) -> Response {
        match *request {
            Request::Transfer { from: from @ 0..3, to: to @ 0..3, amount }
                if self.0[from as usize] >= amount =>
            {
                self.0[from as usize] -= amount;
                self.0[to as usize] += amount;
                Response::TransferOk
            }
            Request::Transfer { .. } => Response::Declined,
            Request::Read => Response::ReadOk { balances: self.0 },
        }
    }
}
