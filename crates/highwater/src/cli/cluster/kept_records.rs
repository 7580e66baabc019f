//! Names the records that a broker has outside its replicas, before it or a disk is retired.

use std::thread;
use std::time::{Duration, Instant};

use client::{ClientError, Cluster, KeptRecords};

use crate::cli::humanize;
use crate::cli::output::print_warning;
use crate::cli::progress::{WaitProgress, WaitReason};

const POLL_INTERVAL: Duration = Duration::from_millis(250);
const QUIET_PERIOD: Duration = Duration::from_secs(2);
/// A broker reports an unconfirmed log as set aside after two minutes.
const CONFIRMATION_TIMEOUT: Duration = Duration::from_secs(150);

/// Waits until a drained `broker` knows which of its former logs it must keep. Errors are left to
/// [`warn_about_kept_records`].
pub(super) fn wait_for_confirmations(cluster: &mut Cluster, broker: i32) {
    let (started, mut progress) = (Instant::now(), WaitProgress::new());
    // The broker may apply the last removals later than the controller reports them.
    let mut was_empty = false;
    while let Ok(kept) = query_kept_records(cluster, broker)
        && (!was_empty || kept.unconfirmed_logs > 0)
        && started.elapsed() < CONFIRMATION_TIMEOUT
    {
        let Some(Ok(directories)) = cluster.disk_usage(&[broker]).remove(&broker) else {
            return;
        };
        was_empty = directories.iter().all(|it| it.replicas.is_empty());
        if started.elapsed() >= QUIET_PERIOD {
            let text = format!("the leaders are checking that they have broker {broker}'s records");
            progress.explain(vec![WaitReason::new("unconfirmed", text)]);
        }
        thread::sleep(POLL_INTERVAL);
    }
}

/// Warns of the records that `broker` has set aside, and of its logs of unknown topics. They may
/// be the only copies, and no reassignment moves them.
pub(super) fn warn_about_kept_records(cluster: &mut Cluster, broker: i32) {
    let kept = match query_kept_records(cluster, broker) {
        Ok(kept) => kept,
        Err(error) => {
            return print_warning(&format!(
                "cannot check whether broker {broker} has set records aside: {error}. Run \
                 `highwater storage strays list` there before you retire a disk"
            ));
        }
    };
    let set_aside =
        (kept.set_aside.iter()).map(|it| format!("of {}, {}", it.partition, it.description));
    let unknown = (kept.unknown_logs.iter())
        .map(|path| format!("{path} belongs to a topic that the metadata lacks"));
    for line in set_aside.chain(unknown) {
        print_warning(&format!(
            "broker {broker} has records that do not move with its replicas, and may be the only \
             copy: {line}. Save or delete them before you retire that disk"
        ));
    }
    if kept.unconfirmed_logs > 0 {
        print_warning(&format!(
            "broker {broker} has {} whose records the leader has not confirmed yet. Run this \
             command again before you retire a disk",
            humanize::count(kept.unconfirmed_logs, "removed log")
        ));
    }
}

fn query_kept_records(cluster: &mut Cluster, broker: i32) -> Result<KeptRecords, ClientError> {
    let members = cluster.registered_brokers()?;
    let Some(member) = members.iter().find(|it| it.broker.id == broker) else {
        return Ok(KeptRecords::default());
    };
    let topics = cluster.describe_topics(None)?;
    let names = Vec::from_iter(topics.iter().map(|it| it.name.as_str()));
    cluster.kept_records(&member.broker, &names)
}
