//! Wraps the nodes of a cluster, to observe them or to emulate the previous release.

use std::sync::Arc;

use environment_sim::NodeSpec;

use super::Cluster;
use crate::observations::{NodeObservations, ObservedNode};
use crate::previous_release::PreviousReleaseNode;

impl Cluster {
    /// Records the requests that each node handles after its next start.
    pub fn observe_nodes(&mut self) -> Arc<NodeObservations> {
        self.observations.get_or_insert_default().clone()
    }

    /// Selects whether a node emulates the previous release after its next start.
    pub fn set_previous_release(&mut self, member: usize, is_older: bool) {
        self.members[member].runs_previous_release = is_older;
    }

    /// Wraps nodes to emulate the previous release and to record requests, if either is enabled.
    pub(super) fn wrap_nodes(&self, member: usize, nodes: &mut [NodeSpec]) {
        if let Some(controller) = self.controller(member)
            && self.members[member].runs_previous_release
        {
            controller.omit_terms();
        }
        for spec in nodes {
            if self.members[member].runs_previous_release {
                let controller = self.controller(member).cloned();
                spec.node = Arc::new(PreviousReleaseNode::new(spec.node.clone(), controller));
            }
            if let Some(observations) = &self.observations {
                let (node, observations) = (spec.node.clone(), observations.clone());
                let name = spec.name;
                spec.node = Arc::new(ObservedNode {
                    member,
                    name,
                    node,
                    observations,
                });
            }
        }
    }
}
