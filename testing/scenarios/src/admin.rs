//! Administrative operations. Unless they take a member, they are sent to the first broker.

use protocol::messages::create_acls::{AclCreation, CreateAclsRequest};
use protocol::messages::describe_configs::DescribeConfigsResult;
use protocol::messages::elect_leaders::ElectLeadersRequest;
use protocol::messages::metadata::{MetadataRequest, MetadataResponsePartition};

use crate::{
    BROKER_RESOURCE, Fixture, Resource, alter_configs_request, assigned_topic_request, broker_id,
    create_topic_request, delete_records_request, delete_topic_request, describe_configs_request,
    reassign_request,
};

impl Fixture {
    /// Creates a single-partition topic whose preferred leader is the first broker.
    #[track_caller]
    pub fn create_topic(&mut self, name: &str, replicas: i16, configs: &[(&str, &str)]) {
        let first = broker_id(self.first_broker).0;
        let replicas = Vec::from_iter(first..first + i32::from(replicas));
        self.create_assigned_topic(name, &[&replicas], configs);
    }

    /// Creates a topic. `assignment` lists the broker IDs of each partition.
    #[track_caller]
    pub fn create_assigned_topic(
        &mut self,
        name: &str,
        assignment: &[&[i32]],
        configs: &[(&str, &str)],
    ) {
        let response = self.send(7, &assigned_topic_request(name, assignment, configs));
        assert_eq!(response.topics[0].error_code, 0, "{response:?}");
    }

    /// Creates a topic with one replica, which the controller places. Returns the error code.
    pub fn try_create_topic(&mut self, member: usize, name: &str) -> i16 {
        let request = create_topic_request(name, 1, 1);
        self.send_to(member, 7, &request).topics[0].error_code
    }

    #[track_caller]
    pub fn delete_topic(&mut self, topic: &str) {
        let response = self.send(6, &delete_topic_request(topic));
        assert_eq!(response.responses[0].error_code, 0, "{response:?}");
    }

    /// Deletes the records of partition 0 below `offset`. Returns the error code.
    pub fn try_delete_records(&mut self, topic: &str, offset: i64) -> i16 {
        self.send(2, &delete_records_request(topic, offset)).topics[0].partitions[0].error_code
    }

    /// Starts moving partition 0 to the brokers with these IDs.
    #[track_caller]
    pub fn reassign(&mut self, topic: &str, replicas: &[i32]) {
        let response = self.send(0, &reassign_request(topic, &[0], replicas));
        assert_eq!(response.error_code, 0, "{response:?}");
        let partition = &response.responses[0].partitions[0];
        assert_eq!(partition.error_code, 0, "{partition:?}");
    }

    /// Returns the partitions in a broker's Metadata response, or `None` if the topic is missing.
    pub fn describe_partitions(
        &mut self,
        member: usize,
        topic: &str,
    ) -> Option<Vec<MetadataResponsePartition>> {
        let request = MetadataRequest {
            topics: None,
            ..MetadataRequest::default()
        };
        let mut topics = self.send_to(member, 12, &request).topics.into_iter();
        let topic = topics.find(|it| it.name.as_deref() == Some(topic))?;
        Some(topic.partitions)
    }

    /// Changes the dynamic default of a setting for all brokers.
    #[track_caller]
    pub fn set_cluster_default(&mut self, key: &str, value: &str) {
        self.alter_config((BROKER_RESOURCE, ""), key, value);
    }

    #[track_caller]
    pub fn alter_config(&mut self, resource: Resource, key: &str, value: &str) {
        let (error, message) = self.try_alter_config(resource, key, value);
        assert_eq!(error, 0, "{key}: {message}");
    }

    /// Sets or deletes dynamic settings through `member`.
    #[track_caller]
    pub fn alter_configs_through(
        &mut self,
        member: usize,
        resource: Resource,
        changes: &[(&str, Option<&str>)],
    ) {
        let request = alter_configs_request(resource, changes);
        let response = self.send_to(member, 1, &request).responses.remove(0);
        assert_eq!(response.error_code, 0, "{:?}", response.error_message);
    }

    /// Changes a dynamic setting. Returns the error code and message.
    pub fn try_alter_config(
        &mut self,
        resource: Resource,
        key: &str,
        value: &str,
    ) -> (i16, String) {
        let request = alter_configs_request(resource, &[(key, Some(value))]);
        let response = self.send(1, &request).responses.remove(0);
        let message = response.error_message.unwrap_or_default();
        (response.error_code, message.to_string())
    }

    pub fn describe_config(&mut self, resource: Resource, key: &str) -> DescribeConfigsResult {
        let request = describe_configs_request(resource, Some(&[key]));
        self.send(4, &request).results.remove(0)
    }

    /// Accepts a rollback through member 1, or through the only member.
    #[track_caller]
    pub fn accept_rollback(&mut self) {
        let member = 1.min(self.cluster.len() - 1);
        let request = alter_configs_request(
            (BROKER_RESOURCE, ""),
            &[(metadata::UNACCEPTED_ROLLBACK, None)],
        );
        self.wait_until("an accepted rollback", |it| {
            it.is_serving(member) && it.send_to(member, 1, &request).responses[0].error_code == 0
        });
    }

    /// Ends the warnings about empty or older logs. `time` must differ from that of earlier calls.
    #[track_caller]
    pub fn accept_logs(&mut self, time: usize) {
        self.set_cluster_default(metadata::ACCEPTED_LOGS_SETTING, &time.to_string());
        self.run_for_secs(1);
    }

    /// Asks `member` for an unclean election in all partitions. Returns whether any got a leader.
    pub fn try_elect_uncleanly(&mut self, member: usize) -> bool {
        let request = ElectLeadersRequest {
            election_type: 1,
            topic_partitions: None,
            timeout_ms: 10_000,
        };
        let results = self.send_to(member, 2, &request).replica_election_results;
        results
            .iter()
            .flat_map(|it| &it.partition_result)
            .any(|it| it.error_code == 0)
    }

    /// Returns what `member` reports about its replicas of `topic` under one of the keys
    /// `highwater.replica.*`.
    pub fn replica_report(&mut self, member: usize, topic: &str, key: &str) -> String {
        let request = describe_configs_request((crate::TOPIC_RESOURCE, topic), Some(&[key]));
        let entries = self.send_to(member, 4, &request).results.remove(0).configs;
        let values = entries.iter().filter_map(|it| it.value.as_deref());
        values.collect()
    }

    /// Requests `keys` from the broker `member`, and returns the value of `key` in its response.
    pub fn broker_config(&mut self, member: usize, keys: &[&str], key: &str) -> Option<String> {
        let id = crate::broker_id(member).to_string();
        let request = describe_configs_request((crate::BROKER_RESOURCE, &id), Some(keys));
        let entries = self.send_to(member, 4, &request).results.remove(0).configs;
        let entry = entries.iter().find(|it| it.name.as_str() == key)?;
        entry.value.as_ref().map(ToString::to_string)
    }

    pub fn strays_report(&mut self, member: usize, topic: &str) -> String {
        self.replica_report(member, topic, "highwater.replica.strays")
    }

    #[track_caller]
    pub fn create_acls(&mut self, acls: impl Into<Vec<AclCreation>>) {
        let creations = acls.into();
        let results = self.send(3, &CreateAclsRequest { creations }).results;
        assert!(results.iter().all(|it| it.error_code == 0), "{results:?}");
    }
}
