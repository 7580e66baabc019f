//! Queries the tiering status of partitions, and reads the catalogue of remote segments.

use std::collections::{BTreeMap, BTreeSet};
use std::thread;
use std::time::{Duration, Instant};

use metadata::internal_topics::REMOTE_LOG_METADATA;
use protocol::messages::describe_configs::{DescribeConfigsRequest, DescribeConfigsResource};
use records::RecordHeader;
use remote_format::status::{self, TierStatus};
use remote_format::{Record, catalogue};

use crate::connection::Connection;
use crate::probe::TOPIC_RESOURCE_TYPE;
use crate::{
    ClientError, Cluster, Fetcher, IsolationLevel, OffsetSpec, PartitionName, TopicOffsets,
    TopicState,
};

const ENABLE_KEY: &str = "remote.storage.enable";
const POLL_WAIT: Duration = Duration::from_millis(100);

/// The statuses of one tiered topic by partition index. It lacks the partitions whose leader is
/// unavailable or does not support the query.
pub type TopicTiers = BTreeMap<i32, TierStatus>;

impl Cluster {
    /// Returns an entry for each of `topics` that is tiered. Leaders are queried in parallel and
    /// without retries.
    pub fn tier_statuses(
        &mut self,
        topics: &[TopicState],
    ) -> Result<BTreeMap<String, TopicTiers>, ClientError> {
        let names: Vec<&str> = topics.iter().map(|topic| topic.name.as_str()).collect();
        let mut tiered = self.topic_setting(&names, ENABLE_KEY)?;
        tiered.retain(|_, value| value == "true");
        let mut led: BTreeMap<i32, BTreeSet<&str>> = BTreeMap::new();
        for topic in topics.iter().filter(|it| tiered.contains_key(&it.name)) {
            for partition in topic.partitions.iter().filter(|it| it.leader >= 0) {
                led.entry(partition.leader).or_default().insert(&topic.name);
            }
        }
        let leaders: Vec<i32> = led.keys().copied().collect();
        let responses = self.query_in_parallel(&leaders, |leader, connection| {
            query_statuses(connection, &led[&leader])
        });
        let tiered = tiered.into_keys().map(|name| (name, TopicTiers::new()));
        let mut statuses: BTreeMap<String, TopicTiers> = tiered.collect();
        for (name, status) in responses.into_values().flatten().flatten() {
            if let Some(tiers) = statuses.get_mut(&name.topic) {
                tiers.insert(name.index, status);
            }
        }
        Ok(statuses)
    }

    /// Passes all records of `__remote_log_metadata` and their headers to `accept`, in order for
    /// each partition. Returns the number of records that could not be decoded.
    pub fn read_catalogue(
        &mut self,
        mut accept: impl FnMut(Record, &[RecordHeader]),
    ) -> Result<u64, ClientError> {
        let count = self.find_topic(REMOTE_LOG_METADATA)?;
        let partitions: Vec<i32> = (0..).take(count).collect();
        let offsets = |cluster: &mut Self, spec| {
            let offsets = cluster.offsets(REMOTE_LOG_METADATA, &partitions, spec)?;
            Ok::<_, ClientError>(TopicOffsets::from([(
                REMOTE_LOG_METADATA.to_owned(),
                offsets,
            )]))
        };
        let start = offsets(self, OffsetSpec::Earliest)?;
        let mut fetcher =
            Fetcher::new(start, OffsetSpec::Earliest, IsolationLevel::ReadUncommitted);
        fetcher.stop_before(&offsets(self, OffsetSpec::Latest)?);
        let (mut undecodable, mut last_progress) = (0, Instant::now());
        while !fetcher.has_stopped() {
            let before = fetcher.positions();
            let fetched = match fetcher.poll(self, POLL_WAIT) {
                Err(error) if error.is_retriable() && last_progress.elapsed() < self.timeout() => {
                    thread::sleep(POLL_WAIT);
                    continue;
                }
                fetched => fetched?,
            };
            for fetched in fetched {
                match catalogue::decode(fetched.record.value.as_deref().unwrap_or_default()) {
                    Ok(record) => accept(record, &fetched.record.headers),
                    Err(_) => undecodable += 1,
                }
            }
            if fetcher.positions() != before {
                last_progress = Instant::now();
            } else if last_progress.elapsed() >= self.timeout() {
                let code = protocol::ErrorCode::RequestTimedOut.code();
                return Err(ClientError::rejected(REMOTE_LOG_METADATA, code, None));
            }
        }
        Ok(undecodable)
    }
}

fn query_statuses(
    connection: &mut Connection,
    topics: &BTreeSet<&str>,
) -> Result<Vec<(PartitionName, TierStatus)>, ClientError> {
    let resource = |name: &&str| DescribeConfigsResource {
        resource_type: TOPIC_RESOURCE_TYPE,
        resource_name: (*name).into(),
        configuration_keys: Some(vec![status::KEY.into()]),
    };
    let request = DescribeConfigsRequest {
        resources: topics.iter().map(resource).collect(),
        ..Default::default()
    };
    let mut statuses = Vec::new();
    for result in connection.call(&request, i16::MAX)?.results {
        let entries = result.configs.iter();
        let entries = entries.filter(|entry| entry.name.as_str() == status::KEY);
        for (index, status) in entries.filter_map(|it| TierStatus::decode(it.value.as_deref()?)) {
            let name = PartitionName {
                topic: result.resource_name.to_string(),
                index: index.0,
            };
            statuses.push((name, status));
        }
    }
    Ok(statuses)
}
