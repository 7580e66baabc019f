//! Compares the objects in the store with the records of `__remote_log_metadata`.

use metadata::internal_topics::REMOTE_LOG_METADATA;
use std::collections::{BTreeMap, BTreeSet};

use remote_format::layout::{ObjectKind, object_key};
use remote_format::{Change, SegmentState, catalogue};

use super::client::Client;
use super::{TIMEOUT, list_bucket};
use crate::Failure;
use crate::harness::cluster::{Cluster, until};
use crate::tools::{Minio, MinioServer};

/// Waits until the store holds exactly the objects of the finished segments, and returns their
/// number. The catalogue must have a single partition.
pub(super) fn wait_until_none(
    cluster: &mut Cluster,
    server: &MinioServer,
) -> Result<usize, Failure> {
    let mut client = Client::new(cluster, REMOTE_LOG_METADATA)?;
    until(TIMEOUT, "the store matches the catalogue", || {
        let (stored, expected) = (list_bucket(server)?, finished_keys(&mut client)?);
        match (
            stored.difference(&expected).next(),
            expected.difference(&stored).next(),
        ) {
            (Some(orphan), _) => Err(format!("{orphan} is orphaned")),
            (_, Some(missing)) => Err(format!("{missing} is missing")),
            (None, None) => Ok(Some(stored.len())),
        }
    })
}

/// Waits until `list` returns no keys.
pub(super) fn wait_until_empty(
    list: impl Fn() -> Result<BTreeSet<String>, Failure>,
) -> Result<(), Failure> {
    until(TIMEOUT, "the store is empty", || {
        let keys = list()?;
        match keys.first() {
            Some(key) => Err(format!("{} objects remain, such as {key}", keys.len())),
            None => Ok(Some(())),
        }
    })
}

fn finished_keys(client: &mut Client) -> Result<BTreeSet<String>, Failure> {
    let mut segments = BTreeMap::new();
    for record in client.read_all()? {
        let record = catalogue::decode(&record.value.unwrap_or_default());
        let record = record.map_err(|error| error.to_string())?;
        match record.change {
            Change::Segment(segment, state) => {
                let key =
                    |kind| object_key(&record.partition, segment.start_offset, segment.id, kind);
                segments.insert(segment.id, (ObjectKind::ALL.map(key), state));
            }
            Change::Update { id, state, .. } => {
                segments.entry(id).and_modify(|segment| segment.1 = state);
            }
            Change::PartitionDelete(_) => {}
        }
    }
    let finished = segments
        .into_values()
        .filter(|it| it.1 == SegmentState::CopyFinished);
    Ok(finished
        .flat_map(|(keys, _)| keys)
        .map(|key| format!("{}{key}", Minio::PREFIX))
        .collect())
}
