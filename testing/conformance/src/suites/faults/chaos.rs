//! The chaos workload: several clients record their histories during faults, and the `history`
//! crate checks them for lost, duplicated and reordered records.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::ops::RangeInclusive;
use std::sync::{Mutex, PoisonError};
use std::thread::sleep;
use std::time::{Duration, Instant};

use history::{Entry, Guarantees};

use super::fixture::{
    Fixture, RECOVERY_TIMEOUT, durable_topic, wait_for_identical_replicas, with_short_timeouts,
};
use super::plan::Fault::{CorruptLog, FailFlushes, Kill, PartitionFrom};
use super::plan::Role::{Follower, Leader, Other};
use super::plan::{Plan, Setup, now, plan};
use super::throughput::{self, NANOS_PER_SECOND, Throughput, grace_period};
use super::{CaseGroup, Context, FaultCase, summary_or_failure};
use crate::clients::load::{self, Load, Producer, TOPIC, Workload, monotonic_nanos};
use crate::harness::cluster::{Cluster, Layout, Store, until};
use crate::{Failure, target};

pub(super) const GROUP: CaseGroup = CaseGroup {
    name: "chaos",
    description: "franz-go, Java and librdkafka write 1,000-byte records with `acks=all` to three \
                  partitions and read them back, and a group of two commits offsets. Faults last \
                  eight seconds. The histories must have no anomaly, every send must be \
                  acknowledged, and all replicas must become identical. Each second must deliver \
                  95 % of the offered load, except for five seconds after a fault starts or ends, \
                  and for the whole fault in an *outage*. Needs root.",
    is_benchmark: false,
    supports_security: false,
};

const LOAD_BEFORE_FAULT: Duration = Duration::from_secs(8);
const FAULT_DURATION: Duration = Duration::from_secs(8);
const LOAD_AFTER_FAULT: Duration = Duration::from_secs(9);
const MAX_REPORTED_ANOMALIES: usize = 3;

/// A deliberate defect that the checks must detect.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Defect {
    /// franz-go produces with `acks=1` but claims `acks=all` in its history.
    WeakAcks,
    CorruptReplica,
}

/// Returns the cases of this group that need custom code in addition to a fault plan.
pub(super) fn custom_cases() -> [FaultCase; 3] {
    const PARTITIONED_LEADER: Plan = plan(
        "",
        Other,
        &[
            now(Leader, PartitionFrom(Follower)),
            now(Leader, PartitionFrom(Other)),
        ],
    );
    const KILLED_FOLLOWER: Plan = plan("", Other, &[now(Follower, Kill)]);
    [
        FaultCase::new(
            GROUP,
            "detects-lost-writes",
            "franz-go secretly uses `acks=1` during `cut-leader-off`; the checks must fail",
            |context| {
                // `InconsistentOffsets` appears if another record reuses a lost record's offset.
                let expected = ["LostWrite", "Unseen", "InconsistentOffsets"];
                expect_detection(context, &PARTITIONED_LEADER, Defect::WeakAcks, &expected)
            },
        ),
        FaultCase::new(
            GROUP,
            "detects-diverged-replica",
            "a replica's last byte is changed after `kill-follower`; the checks must fail",
            |context| {
                expect_detection(
                    context,
                    &KILLED_FOLLOWER,
                    Defect::CorruptReplica,
                    &["differs"],
                )
            },
        ),
        FaultCase::new(
            GROUP,
            "concurrent-clients",
            "three franz-go clients use partitions on all brokers while one broker is killed; \
             checks only the histories, and does not need root",
            concurrent_clients,
        ),
    ]
    .map(|case| case.only_on(Store::Quorum))
}

pub(super) fn run(context: &Context<'_>, plan: &Plan) -> Result<String, Failure> {
    run_with_defect(context, plan, None)
}

fn expect_detection(
    context: &Context<'_>,
    plan: &Plan,
    defect: Defect,
    expected: &[&str],
) -> Result<String, Failure> {
    match run_with_defect(context, plan, Some(defect)) {
        Err(error) if expected.iter().any(|word| error.contains(word)) => {
            Ok(format!("detected: {error}"))
        }
        Err(error) => Err(error),
        Ok(summary) => Err(format!("the defect was not detected: {summary}")),
    }
}

fn run_with_defect(
    context: &Context<'_>,
    plan: &Plan,
    defect: Option<Defect>,
) -> Result<String, Failure> {
    let rate = offered_rate(context, plan)?;
    let mut fixture = start_fixture(context, plan)?;
    let mut workload = Workload::mixed(rate);
    if defect == Some(Defect::WeakAcks) {
        workload.producers[0] = Producer::FranzGoWithWeakAcks;
    }
    let mut load = Load::start(&fixture.cluster, context.clients, &workload)?;
    sleep(LOAD_BEFORE_FAULT);
    let mut problems = Vec::new();
    let grace = inject_and_repair(&mut fixture, plan, &mut problems)?;
    sleep(LOAD_AFTER_FAULT);
    load.finish()?;
    if defect == Some(Defect::CorruptReplica) {
        fixture.corrupt_follower_tail()?;
    }
    let mut recover = || {
        fixture.cluster.wait_until_formed()?;
        let bytes = wait_for_identical_replicas(&mut fixture.cluster, TOPIC, RECOVERY_TIMEOUT)?;
        load.read_to_end().map(|()| bytes)
    };
    let bytes = recover().map_err(|error| problems.push(error)).unwrap_or(0);
    let entries = load.history()?;
    let counts = check_history(&entries, &mut problems);
    let throughput = Throughput::from_history(&entries, &grace);
    problems.extend(throughput.check().err());
    if !problems.is_empty() && defect.is_none() {
        save_diagnostics(&mut fixture.cluster, plan);
    }
    let summary =
        format!("{counts}; {rate} records/s, {throughput}; {bytes} bytes on each replica");
    summary_or_failure(summary, &problems)
}

fn start_fixture(context: &Context<'_>, plan: &Plan) -> Result<Fixture, Failure> {
    let layout = with_short_timeouts(context.fault_tolerant_layout().networked());
    let mut layout = layout.with_setting("log.retention.check.interval.ms=1000");
    if context.store == Store::Zookeeper {
        // The shortest session timeout that ZooKeeper allows by default.
        layout = layout.with_setting("zookeeper.session.timeout.ms=4000");
    }
    if plan.setup == Setup::SmallSegments {
        // The scrubber must read the whole log while the fault lasts.
        layout = layout
            .with_setting("highwater.scrub.interval.ms=1000")
            .with_setting("highwater.scrub.bytes.per.second=104857600");
    }
    let mut fixture = Fixture::start(context, layout, plan)?;
    fixture.create_topic(TOPIC, load::PARTITIONS, plan)?;
    Ok(fixture)
}

/// Returns `--rate`, or half of the records per second that a healthy cluster accepts.
fn offered_rate(context: &Context<'_>, for_plan: &Plan) -> Result<u64, Failure> {
    /// Initial period that is not measured, because caches inflate the throughput at first.
    const WARM_UP_SECONDS: u64 = 30;
    const MEASURED_SECONDS: u64 = 15;
    /// Maximum rates by product and by whether every record is flushed.
    static MAX_RATES: Mutex<BTreeMap<(String, bool), u64>> = Mutex::new(BTreeMap::new());
    if let Some(rate) = context.options.rate {
        return Ok(rate);
    }
    let mut cache = MAX_RATES.lock().unwrap_or_else(PoisonError::into_inner);
    let key = (context.kind.name(), for_plan.is_flushed());
    if let Some(maximum) = cache.get(&key) {
        return Ok(maximum / 2);
    }
    let setup = if for_plan.is_flushed() {
        Setup::Flushed
    } else {
        Setup::Plain
    };
    let fixture = start_fixture(context, &plan("", Other, &[]).with_setup(setup))?;
    let mut load = Load::start(&fixture.cluster, context.clients, &Workload::mixed(0))?;
    sleep(Duration::from_secs(WARM_UP_SECONDS + MEASURED_SECONDS));
    load.finish()?;
    match throughput::acks_per_second(&load.history()?, WARM_UP_SECONDS) {
        0 => Err("no record was acknowledged".to_owned()),
        maximum => Ok(*cache.entry(key).or_insert(maximum) / 2),
    }
}

/// Injects the faults of `plan` and repairs them after [`FAULT_DURATION`]. Returns the periods, in
/// seconds, in which throughput may drop.
fn inject_and_repair(
    fixture: &mut Fixture,
    plan: &Plan,
    problems: &mut Vec<String>,
) -> Result<Vec<RangeInclusive<u64>>, Failure> {
    let second = || monotonic_nanos() / NANOS_PER_SECOND;
    let (start, first) = (Instant::now(), second());
    let mut changes = Vec::new();
    fixture.inject_plan(plan, || changes.push(second()))?;
    sleep(FAULT_DURATION.saturating_sub(start.elapsed()));
    problems.extend(check_reaction_to_disk_fault(fixture, plan).err());
    changes.push(second());
    fixture.repair_plan(plan)?;
    changes.push(second());
    Ok(if plan.allows_outage {
        vec![grace_period(first, second())]
    } else {
        changes.iter().map(|at| grace_period(*at, *at)).collect()
    })
}

/// Checks that a leader with a faulty disk gives up leadership, and keeps running if its metadata
/// log is unaffected.
fn check_reaction_to_disk_fault(fixture: &mut Fixture, plan: &Plan) -> Result<(), Failure> {
    // Look up the leader only for disk faults: the lookup takes 5 s per unreachable broker.
    let is_affected = plan
        .steps
        .first()
        .is_some_and(|step| step.role == Leader && matches!(step.fault, CorruptLog | FailFlushes));
    if !is_affected {
        return Ok(());
    }
    let old_leader = fixture.broker_id(Leader);
    let partition = fixture.cluster.admin().partition(TOPIC);
    if partition.is_ok_and(|view| view.leader == old_leader) {
        return Err("the broker with the disk fault is still the leader".to_owned());
    }
    if plan.setup == Setup::TwoDisks && !fixture.cluster.node(old_leader)?.is_alive() {
        return Err("the node exited although its metadata is on a healthy disk".to_owned());
    }
    Ok(())
}

/// Adds anomalies and unacknowledged sends to `problems`, and returns the history's statistics.
fn check_history(entries: &[Entry], problems: &mut Vec<String>) -> String {
    let report = history::check(entries, &Guarantees::default());
    let anomalies = &report.anomalies;
    if anomalies.len() > MAX_REPORTED_ANOMALIES {
        let kinds: BTreeSet<_> = anomalies.iter().map(|anomaly| anomaly.kind).collect();
        problems.push(format!("{} anomalies: {kinds:?}", anomalies.len()));
    }
    problems.extend(
        anomalies
            .iter()
            .take(MAX_REPORTED_ANOMALIES)
            .map(ToString::to_string),
    );
    let (acknowledged, unacknowledged) = (
        report.acknowledged,
        throughput::count_unacknowledged(entries),
    );
    if acknowledged == 0 || unacknowledged > 0 {
        problems.push(format!(
            "{acknowledged} sends were acknowledged and {unacknowledged} were not"
        ));
    }
    let gap_ms = throughput::longest_gap_ms(entries);
    format!(
        "{acknowledged} acknowledged, {} read, longest gap {gap_ms} ms",
        report.read
    )
}

/// Saves the histories and node logs of a failed case in `target/chaos`, ignoring errors.
fn save_diagnostics(cluster: &mut Cluster, plan: &Plan) {
    let dir = target().join("chaos").join(plan.name);
    drop(fs::remove_dir_all(&dir));
    drop(fs::create_dir_all(&dir));
    drop(fs::rename(
        cluster.dir().join("history"),
        dir.join("history"),
    ));
    for id in cluster.brokers() {
        if let Ok(node) = cluster.node(id) {
            drop(fs::write(
                dir.join(format!("node-{id}.log")),
                node.log_text(),
            ));
        }
    }
}

/// Runs concurrent clients while one broker is killed. Waits for progress instead of sleeping, so
/// that it is reliable on a busy machine.
fn concurrent_clients(context: &Context<'_>) -> Result<String, Failure> {
    const ASSIGNMENT: [&[i32]; 6] = [
        &[0, 1, 2],
        &[1, 2, 0],
        &[2, 0, 1],
        &[0, 2, 1],
        &[1, 0, 2],
        &[2, 1, 0],
    ];
    const TIMEOUT: Duration = Duration::from_secs(60);
    let wait_for_progress = |cluster: &Cluster| {
        let high_watermarks = || -> Result<Vec<i64>, Failure> {
            let partitions = (0..).take(ASSIGNMENT.len());
            partitions
                .map(|index| cluster.high_watermark(TOPIC, index))
                .collect()
        };
        let before = until(TIMEOUT, "every partition has a leader", || {
            high_watermarks().map(Some)
        })?;
        until(TIMEOUT, "every partition grows by 400 records", || {
            let mut pairs = high_watermarks()?.into_iter().zip(&before);
            Ok(pairs.all(|(now, before)| now >= before + 400).then_some(()))
        })
    };
    let mut cluster = context.start_cluster(Layout::combined(3))?;
    cluster
        .admin()
        .create_topic(&durable_topic(TOPIC, &ASSIGNMENT))?;
    let workload = Workload {
        producers: [Producer::FranzGo; 3],
        partitions: ASSIGNMENT.len(),
        records_per_second: 4500,
        record_bytes: 200,
    };
    let mut load = Load::start(&cluster, context.clients, &workload)?;
    wait_for_progress(&cluster)?;
    cluster.node(0)?.kill();
    wait_for_progress(&cluster)?;
    cluster.node(0)?.start()?;
    cluster.admin().wait_until_in_sync(TOPIC, TIMEOUT)?;
    wait_for_progress(&cluster)?;
    load.finish()?;
    load.read_to_end()?;
    let mut problems = Vec::new();
    summary_or_failure(check_history(&load.history()?, &mut problems), &problems)
}

#[cfg(test)]
mod tests {
    use super::*;

    const SEND: &str = concat!(
        r#"{"at":1,"client":"w","op":1,"invoke":{"send":"#,
        r#"{"topic":"t","partition":0,"acks":-1,"idempotent":true,"producer":1,"first":1,"count":1}}}"#
    );
    const ACK: &str = r#"{"at":2,"client":"w","op":1,"ok":{"sent":{"base_offset":0}}}"#;
    const POLL: &str = r#"{"at":3,"client":"last","op":1,"invoke":{"poll":{"topic":"t","partition":0,"offset":0,"last":true}}}"#;

    /// Checks a producer's history against a log that contains only `record`.
    fn problems(producer: &[&str], record: &str) -> Vec<String> {
        let polled = format!(
            r#"{{"at":4,"client":"last","op":1,"ok":{{"polled":{{"records":[[0,{record}]],"high_watermark":1,"log_start":0}}}}}}"#
        );
        let text = format!("{}\n{POLL}\n{polled}\n", producer.join("\n"));
        let mut problems = Vec::new();
        check_history(&history::read(text.as_bytes()).unwrap(), &mut problems);
        problems
    }

    #[test]
    fn lost_and_unacknowledged_records_are_reported() {
        assert!(problems(&[SEND, ACK], "[1,1]").is_empty());
        assert!(!problems(&[SEND, ACK], "[2,1]").is_empty());
        assert_eq!(
            problems(&[SEND], "[1,1]"),
            ["0 sends were acknowledged and 1 were not"]
        );
    }
}
