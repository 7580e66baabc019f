//! Diagnoses the problems that brokers report for their replicas and that the metadata does not
//! show.

use client::PartitionHealth;

use super::facts::{PartitionSnapshot, ProbeError};

/// Returns the most serious condition of the partition.
pub(super) fn verdict(facts: &PartitionSnapshot, health: PartitionHealth<'_>) -> &'static str {
    if health.is_offline() || health.is_under_min_in_sync() {
        return health.label();
    }
    if let Some(verdict) = leader_verdict(facts) {
        return verdict;
    }
    if health.is_under_replicated() {
        return health.label();
    }
    let replicas = || facts.replicas.values();
    let errors = || replicas().filter_map(|replica| replica.log.as_ref().err());
    if replicas().any(|replica| !replica.problems.is_empty())
        || errors().any(indicates_faulty_replica)
    {
        "degraded"
    } else if errors().next().is_some() {
        "unknown"
    } else {
        health.label()
    }
}

/// Returns a verdict if the leader fails reads or writes.
fn leader_verdict(facts: &PartitionSnapshot) -> Option<&'static str> {
    let leader = facts.replicas.get(&facts.state.leader)?;
    let mut kinds = leader.problems.iter().map(|it| it.kind.as_str());
    let reported = kinds.find_map(|kind| match kind {
        "corrupt" | "remote_object_corrupt" | "remote_object_missing" => Some("corrupt"),
        "disk_full" => Some("disk full"),
        "not_open" | "rejects_writes" | "stalled" => Some("rejects requests"),
        _ => None,
    });
    let rejects = leader.log.as_ref().is_err_and(indicates_faulty_replica);
    reported.or(rejects.then_some("rejects requests"))
}

/// Returns whether a failed query indicates a faulty replica, rather than just missing information.
fn indicates_faulty_replica(error: &ProbeError) -> bool {
    match error {
        ProbeError::DirectoryFailed(_) | ProbeError::NoReplica | ProbeError::Rejected(_) => true,
        ProbeError::Unreachable(_) | ProbeError::Denied(_) => false,
    }
}

pub(super) fn reasons(facts: &PartitionSnapshot) -> impl Iterator<Item = String> {
    facts.replicas.iter().flat_map(|(id, replica)| {
        let problems = replica.problems.iter().chain(&replica.set_aside);
        problems.map(move |problem| format!("Replica {id}: {}.", problem.description))
    })
}

pub(super) fn advice(facts: &PartitionSnapshot) -> impl Iterator<Item = String> {
    facts.replicas.iter().flat_map(|(&id, replica)| {
        let problems = replica.problems.iter().chain(replica.set_aside.first());
        // Without a leader, there is no log to copy.
        problems
            .filter(|it| it.kind != "incomplete" || facts.state.leader >= 0)
            .map(move |problem| remedy(id, &problem.kind))
    })
}

fn remedy(broker: i32, kind: &str) -> String {
    match kind {
        "corrupt" => format!(
            "Broker {broker} repairs the range from another replica that has it. If there is \
             none, put the missing files back and restart it, restore the partition from a backup, \
             move the consumers past the range, or delete the records up to its end. For a \
             compacted topic, skip it with `highwater cluster accept-logs --accept-loss`. If a \
             restore has left the range at the end of the log, stop the broker and run \
             `highwater cluster declare-restore FILE`. A follower that must be copied again \
             waits while min.insync.replicas needs it: add a replica, or lower that setting."
        ),
        "set_aside" | "set_aside_precaution" => format!(
            "On broker {broker}, read the records that were set aside with `highwater storage \
             strays read PATH`, and remove them with `highwater storage strays delete PATH`."
        ),
        "set_aside_volume" => format!(
            "Check log.dirs and the mounts of broker {broker}. If its disk was replaced, end this \
             warning with `highwater cluster accept-logs` once the partition has a leader."
        ),
        "set_aside_outdated" => format!(
            "If broker {broker} has the wrong directory, stop it, and correct its log.dirs and \
             mounts. If it has a backup, run `highwater cluster declare-restore FILE` on it. Once \
             the partition has a leader and the right log, end this warning with `highwater \
             cluster accept-logs`."
        ),
        "set_aside_backup" | "set_aside_files" => format!(
            "If the partition's files still exist elsewhere, stop broker {broker} and restore \
             them. Once it has a leader, end this warning with `highwater cluster accept-logs`."
        ),
        "set_aside_difference" => "Make the replica that has the records the leader, and then \
            remove and add each one that lacks them with `highwater topic reassign`. If the \
            records were meant to be compacted or deleted, see \"Replicas differ\" in \
            docs/troubleshoot.md instead."
            .to_owned(),
        "set_aside_objects" => format!(
            "The log of broker {broker} lists the segment IDs. Download the objects that you \
             need, and delete them from the store."
        ),
        "diverged" => format!(
            "Raise highwater.stray.max.percent, or free space on broker {broker}. The replica \
             then sets its records aside and catches up."
        ),
        "incomplete" => format!(
            "Keep the other replicas running until broker {broker} has copied the missing records. \
             If the leader lacks them too, stop the leader, and elect another replica uncleanly. \
             One that is copying its log again then returns to its old log."
        ),
        "disk_full" => format!(
            "Free space on broker {broker}: delete topics or records, lower their retention, or \
             enlarge the volume."
        ),
        "disk_slow" | "stalled" => {
            format!("Check the disk of broker {broker}, or reassign its replicas.")
        }
        "leader_unreachable" => {
            format!("Check the network between broker {broker} and the leader.")
        }
        _ => tiering_remedy(broker, kind),
    }
}

fn tiering_remedy(broker: i32, kind: &str) -> String {
    match kind {
        "remote_object_missing" | "remote_object_corrupt" => {
            "Restore the object from a copy or an earlier version of the bucket. If a follower \
             has kept the local segment, make it the leader, which uploads it again. Otherwise \
             move the consumers past its offsets, or delete the records up to its end."
                .to_owned()
        }
        "remote_catalogue_incomplete" => format!(
            "Wait until the leader has added the entries again, and delete no records meanwhile. \
             If another leader reports missing objects, make broker {broker} the leader."
        ),
        "remote_store_failing" => format!(
            "Run `highwater config check` on broker {broker} to test the object store. Its disks \
             fill up until uploads resume."
        ),
        "remote_store_mismatch" | "remote_store_shared" => {
            "Make sure that all brokers have the same highwater.remote.url, and that no copy of \
             this cluster is running. If the problem remains, run `highwater cluster take-store`."
                .to_owned()
        }
        "remote_catalogue_unavailable" => {
            "Check that all partitions of __remote_log_metadata have a leader and enough in-sync \
             replicas: `highwater topic describe __remote_log_metadata`."
                .to_owned()
        }
        "remote_deletion_failing" => format!(
            "Allow broker {broker} to delete objects, and check the bucket for object locks. \
             Deleted records stay in the store until then."
        ),
        "remote_storage_not_enabled" => {
            "Set remote.storage.enable=true on the topic to resume uploads, or \
             remote.log.delete.on.disable=true to delete its remote records."
                .to_owned()
        }
        "upload_lag" => format!(
            "Check the bandwidth from broker {broker} to the object store, and its settings \
             remote.log.manager.copy.max.bytes.per.second and highwater.remote.memory.bytes."
        ),
        _ => format!("See the log of broker {broker} for the cause and the remedy."),
    }
}
