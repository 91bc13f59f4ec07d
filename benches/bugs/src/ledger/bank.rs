//! The requests, and the sequential model. The replicas use the model as their state machine.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Request {
    Deposit { account: u32, amount: u64 },
    Withdraw { account: u32, amount: u64 },
    Balance { account: u32 },
    Audit,
}

#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Response {
    DepositOk { balance: u64 },
    WithdrawOk { granted: bool, balance: u64 },
    BalanceOk { balance: u64 },
    AuditOk { balances: BTreeMap<u32, u64> },
}

impl Request {
    /// Returns `None` for an audit, which reads all accounts.
    pub fn account(&self) -> Option<u32> {
        match self {
            Self::Deposit { account, .. } | Self::Withdraw { account, .. } | Self::Balance { account } => {
                Some(*account)
            }
            Self::Audit => None,
        }
    }

    pub fn is_read(&self) -> bool {
        matches!(self, Self::Balance { .. } | Self::Audit)
    }
}

/// Returns the next balance of one account, and the response.
pub(super) fn apply_to_account(balance: u64, request: &Request) -> (u64, Response) {
    match *request {
        Request::Deposit { amount, .. } => {
            (balance + amount, Response::DepositOk { balance: balance + amount })
        }
        Request::Withdraw { amount, .. } => {
            let rest = balance.checked_sub(amount).unwrap_or(balance);
            (rest, Response::WithdrawOk { granted: amount <= balance, balance: rest })
        }
        Request::Balance { .. } | Request::Audit => (balance, Response::BalanceOk { balance }),
    }
}

pub(super) fn apply(balances: &mut BTreeMap<u32, u64>, request: &Request) -> Response {
    let Some(account) = request.account() else { return Response::AuditOk { balances: balances.clone() } };
    let (balance, response) = apply_to_account(balances.get(&account).copied().unwrap_or(0), request);
    if !request.is_read() {
        balances.insert(account, balance);
    }
    response
}
