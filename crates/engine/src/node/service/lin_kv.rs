//! The linearizable store lin-kv: a single map. Requests take effect in the order of their arrival.

use indexmap::IndexMap;

use super::{Answer, Ask, apply_request};
use crate::base::hash::BuildWordHasher;
use crate::base::value::Value;
use crate::node::Rejection;

#[derive(Clone, Debug, Default)]
pub(super) struct LinKv(IndexMap<Value, Value, BuildWordHasher>);

impl LinKv {
    pub(super) fn handle(&mut self, key: &Value, request: &Ask) -> Result<Answer, Rejection> {
        let (answer, new_value) = apply_request(request, self.0.get(key));
        if let Some(value) = new_value {
            self.0.insert(key.clone(), value);
        }
        answer
    }
}
