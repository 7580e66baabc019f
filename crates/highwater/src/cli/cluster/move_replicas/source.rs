//! Checks that keep `--from` from reporting success while its directory may still be in use.

use std::collections::BTreeSet;
use std::path::Path;
use std::thread;

use client::{Cluster, DirectoryUsage, PartitionName, Resource};

use super::{POLL_INTERVAL, SEE_BROKER_LOG, log_directories};
use crate::cli::Failure;
use crate::cli::failure::{FAILED, REJECTED};
use crate::cli::output::print_warning;

const LISTING_ATTEMPTS: usize = 8;

/// Describes the broker's log directories, and fails if a replica is missing from the response.
///
/// A broker omits a replica whose log it has not opened. Earlier releases also omit one while its
/// disk is slow.
pub(super) fn complete_listing(
    cluster: &mut Cluster,
    broker: i32,
) -> Result<Vec<DirectoryUsage>, Failure> {
    let mut attempt = 1;
    loop {
        let assigned = assigned_replicas(cluster, broker)?;
        let directories = log_directories(cluster, broker)?;
        let is_offline = directories.iter().any(|it| it.is_offline);
        let Some(missing) = find_unlisted(&assigned, &directories) else {
            return Ok(directories);
        };
        if is_offline || attempt == LISTING_ATTEMPTS {
            return Err(unlisted_error(missing, &directories, broker));
        }
        attempt += 1;
        thread::sleep(POLL_INTERVAL);
    }
}

fn unlisted_error(missing: &PartitionName, directories: &[DirectoryUsage], broker: i32) -> Failure {
    let message = format!("broker {broker} did not report the log directory of {missing}");
    match directories.iter().find(|it| it.is_offline) {
        Some(offline) => {
            let remedy = format!(
                "{} is offline: repair it, or remove it from log.dirs.",
                offline.path
            );
            Failure::new(REJECTED, message, remedy)
        }
        None => {
            let remedy = "Its disk may be slow. Check the broker's log, and run the command again.";
            Failure::new(FAILED, message, remedy)
        }
    }
}

pub(super) fn assigned_replicas(
    cluster: &mut Cluster,
    broker: i32,
) -> Result<BTreeSet<PartitionName>, Failure> {
    let mut assigned = BTreeSet::new();
    for topic in cluster.describe_topics(None)? {
        let partitions = topic.partitions.iter();
        let hosted = partitions.filter(|it| it.replicas.contains(&broker));
        assigned.extend(hosted.map(|it| PartitionName {
            topic: topic.name.clone(),
            index: it.index,
        }));
    }
    Ok(assigned)
}

fn find_unlisted<'a>(
    assigned: impl IntoIterator<Item = &'a PartitionName>,
    directories: &[DirectoryUsage],
) -> Option<&'a PartitionName> {
    let replicas = directories.iter().flat_map(|it| &it.replicas);
    let current = replicas.filter(|it| !it.is_future);
    let listed: BTreeSet<_> = current.map(|it| &it.partition).collect();
    assigned.into_iter().find(|name| !listed.contains(name))
}

pub(super) fn check_no_incoming_move(
    directory: &DirectoryUsage,
    broker: i32,
) -> Result<(), Failure> {
    let Some(incoming) = directory.replicas.iter().find(|it| it.is_future) else {
        return Ok(());
    };
    let (name, path) = (&incoming.partition, &directory.path);
    Err(Failure::new(
        REJECTED,
        format!("{name} is being moved into {path} on broker {broker}"),
        "Wait for that move or give it another destination with --to, then run the command again.",
    ))
}

/// Warns if `directory` is the broker's `metadata.log.dir`, or if that cannot be determined.
pub(super) fn warn_about_metadata_log(
    cluster: &mut Cluster,
    directory: &DirectoryUsage,
    broker: i32,
) {
    let path = &directory.path;
    let finding = match metadata_log_directory(cluster, broker) {
        Some(it) if Path::new(&it) != Path::new(path) => return,
        Some(_) => "is",
        None => "may be",
    };
    print_warning(&format!(
        "{path} {finding} the metadata.log.dir of broker {broker}, whose files do not move. Before \
         you remove it, stop the broker, copy __cluster_metadata-0 and .highwater-security (if \
         they exist) to another log directory, and set metadata.log.dir to that directory"
    ));
}

fn metadata_log_directory(cluster: &mut Cluster, broker: i32) -> Option<String> {
    let entries = cluster.describe_configs(&Resource::Broker(broker)).ok()?;
    let value = |name: &str| {
        let entry = entries.iter().find(|it| it.name == name)?;
        entry.value.as_deref().filter(|it| !it.is_empty())
    };
    let first_log_directory = || value("log.dirs").or(value("log.dir"))?.split(',').next();
    let path = value("metadata.log.dir").or_else(first_log_directory)?;
    Some(path.trim().to_owned())
}

pub(super) fn check_empty(directory: &DirectoryUsage, broker: i32) -> Result<(), Failure> {
    let path = &directory.path;
    if directory.is_offline {
        let message = format!("{path} on broker {broker} is offline");
        return Err(Failure::new(FAILED, message, SEE_BROKER_LOG));
    }
    let Some(replica) = directory.replicas.first() else {
        return Ok(());
    };
    Err(Failure::new(
        FAILED,
        format!(
            "{path} on broker {broker} still holds {}",
            replica.partition
        ),
        "To empty the directory, add it to cordoned.log.dirs and move its replicas to another one.",
    ))
}

#[cfg(test)]
mod tests {
    use client::ReplicaSize;

    use super::*;

    #[test]
    fn replica_that_broker_omits_is_detected() {
        let assigned = [0, 1].map(|index| PartitionName {
            topic: "orders".into(),
            index,
        });
        let directories = [DirectoryUsage {
            path: "/a".into(),
            is_offline: false,
            is_cordoned: false,
            capacity_bytes: None,
            free_bytes: None,
            replicas: vec![ReplicaSize {
                partition: assigned[0].clone(),
                bytes: 0,
                is_future: false,
            }],
        }];
        assert_eq!(find_unlisted(&assigned[..1], &directories), None);
        assert_eq!(find_unlisted(&assigned, &directories), Some(&assigned[1]));
    }
}
