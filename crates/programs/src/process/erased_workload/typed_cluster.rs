//! Shows a cluster of programs, which speak JSON, to the check of recovery, which uses the types of a
//! workload.

use std::borrow::Cow;

use rumormill_engine::base::typed::Typed;
use rumormill_engine::sim::outcomes::LateAnswers;
use rumormill_engine::workload::{EntryOf, Workload};
use rumormill_node::id::NodeId;
use rumormill_node::time::{Span, Time};
use rumormill_node::value::ValueSizes;
use rumormill_search::judging::recovery::{ClusterAction, EndedCluster, Question};

use super::{Body, parse_entry, to_sized_body};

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

    fn run_until(&mut self, end: Time) -> Option<()> {
        self.cluster.run_until(end)
    }

    fn late_answers_of(&self, node: NodeId) -> LateAnswers {
        self.cluster.late_answers_of(node)
    }

    fn with_new_cluster(&mut self, action: ClusterAction<'_, W::Request, W::Response>) {
        let TypedCluster { value_sizes, _workload, .. } = *self;
        self.cluster
            .with_new_cluster(&mut |cluster| action(&mut TypedCluster { cluster, value_sizes, _workload }));
    }

    fn ask_each(
        &mut self,
        questions: Vec<Question<'_, W::Request>>,
        timeout: Span,
    ) -> Option<Vec<EntryOf<W>>> {
        let mut in_json = Vec::new();
        for Question { request, effect, targets } in questions {
            let request = to_sized_body::<W>(request, self.value_sizes.as_ref());
            in_json.push(Question { request, effect, targets });
        }
        let entries = self.cluster.ask_each(in_json, timeout)?;
        Some(entries.into_iter().map(parse_entry::<W>).collect())
    }
}
