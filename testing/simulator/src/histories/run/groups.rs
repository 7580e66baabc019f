//! Runs the groups of a plan, and collects the results of their checkers.

use group_workload::ShareGroup;

use super::Run;
use crate::clients::{AdminOperation, GroupHandle};
use crate::histories::fault::TopicChange;
use crate::histories::groups::{
    FIXED_TOPIC, GROWING_TOPIC, INITIAL_PARTITIONS, SUBSCRIBED_TOPICS, TEMPORARY_TOPIC,
};

fn create_topic_operation(topic: &str, partitions: i32) -> AdminOperation {
    AdminOperation::CreateTopic {
        topic: topic.into(),
        partitions,
        replication_factor: 3,
        configs: Vec::new(),
    }
}

impl Run {
    pub(super) fn create_subscribed_topics(&self) {
        if !self.plan.groups.is_empty() {
            let topics = [GROWING_TOPIC, FIXED_TOPIC];
            let operations = topics.map(|topic| create_topic_operation(topic, INITIAL_PARTITIONS));
            self.clients.submit_in_order(operations);
        }
        if let Some(group) = self.plan.share_group {
            let configs = self.plan.topic_configs_with(&[("retention.ms", "-1")]);
            self.clients.submit(AdminOperation::CreateTopic {
                topic: group.topic.into(),
                partitions: group.partition_count,
                replication_factor: 3,
                configs: self.plan.with_tiering(group.topic, configs),
            });
        }
    }

    pub(super) fn start_groups(&mut self) {
        let plans = self.plan.groups.iter().cloned();
        self.groups = plans
            .map(|plan| self.clients.start_group_members(plan))
            .collect();
        self.group_workloads = self.groups.iter().map(GroupHandle::to_workload).collect();
        if let Some(plan) = self.plan.share_group {
            let group = self.clients.start_group_workload(ShareGroup::new(plan));
            self.group_workloads.push(group.to_workload());
        }
        self.update_group_topics();
    }

    pub(super) fn change_subscribed_topic(&self, change: TopicChange) {
        let delete = AdminOperation::DeleteTopic {
            topic: TEMPORARY_TOPIC.into(),
        };
        self.clients.submit_in_order(match change {
            TopicChange::Grow(partitions) => vec![AdminOperation::CreatePartitions {
                topic: GROWING_TOPIC.into(),
                partitions,
            }],
            TopicChange::Recreate(partitions) => {
                vec![delete, create_topic_operation(TEMPORARY_TOPIC, partitions)]
            }
            TopicChange::Delete => vec![delete],
        });
    }

    /// Passes newer topic metadata to the members. They receive it no later than any coordinator.
    pub(super) fn update_group_topics(&mut self) {
        if self.groups.is_empty() {
            return;
        }
        let (controller_image, broker_images) = self.images();
        let broker_images = broker_images.into_iter().map(|(_, image)| image);
        let newest = (broker_images.chain(controller_image)).max_by_key(|image| image.position());
        if let Some(image) = newest.filter(|it| Some(it.position()) > self.group_topics_position) {
            self.group_topics_position = Some(image.position());
            for group in &self.groups {
                group.update_topics(&image, &SUBSCRIBED_TOPICS);
            }
        }
    }

    pub(super) fn await_group_convergence(&mut self) {
        for group in &self.group_workloads {
            group.settle(self.now());
        }
        self.wait_until_resolved("groups converge", |run| {
            let groups = run.group_workloads.iter().map(|group| group.lock());
            // The violations are reported at the end, and make further waiting pointless.
            let correct = groups.filter(|group| group.violations().is_empty());
            let problems = correct.flat_map(|group| group.convergence_problems());
            problems.collect()
        });
    }

    pub(super) fn collect_group_results(&mut self) {
        for group in &self.group_workloads {
            let group = group.lock();
            self.outcome.violations.extend(group.violations());
            for (check, count) in group.check_counts() {
                *self.outcome.counters.entry(check.name()).or_default() += count;
            }
        }
    }
}
