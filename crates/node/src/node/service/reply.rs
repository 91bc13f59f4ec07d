//! The wire format of a service's responses: one type for each kind, and errors in the same format as those
//! of nodes.

use serde::{Deserialize, Serialize};

use super::Answer;
use crate::base::value::Value;
use crate::node::Rejection;

/// The body of a response.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Reply {
    ReadOk {
        value: Value,
    },
    WriteOk,
    CasOk,
    TsOk {
        ts: u64,
    },
    Error {
        code: u64,
        #[serde(default)]
        text: String,
    },
}

impl From<&Result<Answer, Rejection>> for Reply {
    fn from(answer: &Result<Answer, Rejection>) -> Reply {
        match answer {
            Ok(Answer::Value(value)) => Reply::ReadOk { value: value.clone() },
            Ok(Answer::Written) => Reply::WriteOk,
            Ok(Answer::Swapped) => Reply::CasOk,
            Ok(Answer::Timestamp(ts)) => Reply::TsOk { ts: *ts },
            Err(rejection) => {
                let (code, text) = rejection.code_and_text();
                Reply::Error { code, text: text.to_owned() }
            }
        }
    }
}

impl From<Reply> for Result<Answer, Rejection> {
    fn from(reply: Reply) -> Result<Answer, Rejection> {
        match reply {
            Reply::ReadOk { value } => Ok(Answer::Value(value)),
            Reply::WriteOk => Ok(Answer::Written),
            Reply::CasOk => Ok(Answer::Swapped),
            Reply::TsOk { ts } => Ok(Answer::Timestamp(ts)),
            Reply::Error { code, text } => Err(Rejection::from_code(code, text)),
        }
    }
}
