//! Shows a cluster of programs, which speak JSON, to the check of recovery, which uses the types of a
//! workload.

use std::borrow::Cow;

use rumormill_core::internal::EndedCluster;

use super::{Body, parse_entry, to_sized_body};
use crate::base::id::NodeId;
use crate::base::time::{Span, Time};
use crate::base::typed::Typed;
use crate::base::value::ValueSizes;
use crate::workload::{EntryOf, ReadOrWrite, Workload};

pub(super) struct TypedCluster<'a, W> {
    pub(super) cluster: &'a mut dyn EndedCluster<Body, Body>,
    pub(super) value_sizes: Option<ValueSizes>,
    pub(super) _workload: &'a Typed<W>,
}

impl<W: Workload> EndedCluster<W::Request, W::Response> for TypedCluster<'_, W> {
    fn now(&self) -> Time {
        self.cluster.now()
    }

    fn history(&self) -> Cow<'_, [EntryOf<W>]> {
        self.cluster.history().iter().cloned().map(parse_entry::<W>).collect()
    }

    fn operation_indices(&self) -> Vec<usize> {
        self.cluster.operation_indices()
    }

    fn await_nodes(&mut self) -> Option<Vec<NodeId>> {
        self.cluster.await_nodes()
    }

    fn ask(
        &mut self,
        request: &W::Request,
        effect: ReadOrWrite,
        targets: &[(Time, NodeId)],
        timeout: Span,
    ) -> Option<Vec<EntryOf<W>>> {
        let request = to_sized_body::<W>(request.clone(), self.value_sizes.as_ref());
        let entries = self.cluster.ask(&request, effect, targets, timeout)?;
        Some(entries.into_iter().map(parse_entry::<W>).collect())
    }
}
