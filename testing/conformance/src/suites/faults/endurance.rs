//! The endurance workload: a steady stream of real text through minutes of rotating faults.

use std::path::Path;
use std::thread::sleep;
use std::time::{Duration, Instant};

use super::fixture::{Fixture, RECOVERY_TIMEOUT, compare_replicas, durable_topic, free_bytes};
use super::plan::{Fault, Role, plan};
use super::throughput::{Throughput, WARM_UP_SECONDS, grace_period};
use super::{CaseGroup, Context, FaultCase, summary_or_failure};
use crate::clients::producer::now_us;
use crate::clients::require;
use crate::clients::stream::{Digest, StreamLog, TextProducer};
use crate::harness::cluster::{Cluster, Store, until};
use crate::{Failure, target};

const GROUP: CaseGroup = CaseGroup {
    name: "endurance",
    description: "An idempotent franz-go producer streams numbered lines of text with `acks=all`. \
                  No error may reach the application, no kill may stall writes for more than 1 s, \
                  and every second that is not close to a fault must deliver 95 % of the offered \
                  load. All replicas must be identical, and each must serve exactly the lines \
                  that were sent.",
    is_benchmark: true,
    supports_security: true,
};

const TOPIC: &str = "text";
const REPLICAS: [i32; 3] = [0, 1, 2];
const FAULT_DURATION: Duration = Duration::from_secs(4);
const PAUSE_BETWEEN_FAULTS: Duration = Duration::from_secs(12);
const MICROS_PER_SECOND: u64 = 1_000_000;

pub(super) fn case() -> FaultCase {
    let description = "brokers and ZooKeeper servers are killed, stopped and paused in turn";
    FaultCase::new(GROUP, "rotating-faults", description, run)
}

/// A fault that has been injected and repaired. Times are Unix microseconds.
struct Incident {
    fault: Fault,
    start_us: u64,
    recovered_us: u64,
}

fn run(context: &Context<'_>) -> Result<String, Failure> {
    let duration = context.duration_or(300);
    let no_faults = plan("", Role::Other, &[]);
    let mut fixture = Fixture::start(context, context.fault_tolerant_layout(), &no_faults)?;
    let rate = match context.options.rate {
        Some(kilobytes) => kilobytes * 1000,
        None => max_bytes_per_second(context, &fixture.cluster)? / 2,
    };
    check_disk_space(rate.saturating_mul(duration.as_secs()), &target())?;
    fixture.topic = TOPIC.to_owned();
    fixture
        .cluster
        .admin()
        .create_topic(&durable_topic(TOPIC, &[&REPLICAS]))?;
    let producer = TextProducer::start(&fixture.cluster, context.clients, rate, TOPIC)?;
    let start = Instant::now();
    let mut incidents = Vec::new();
    sleep(PAUSE_BETWEEN_FAULTS);
    while start.elapsed() + PAUSE_BETWEEN_FAULTS <= duration {
        incidents.push(run_round(&mut fixture, incidents.len(), context.store)?);
        sleep(PAUSE_BETWEEN_FAULTS);
    }
    let log = producer.finish()?;
    fixture.wait_until_in_sync()?;

    let mut problems = Vec::from_iter(
        log.errors
            .first()
            .map(|error| format!("client error: {error}")),
    );
    let throughput = throughput(&log, &incidents);
    problems.extend(throughput.check().err());
    let gap_us = longest_gap_after_kill_us(&log, &incidents);
    if gap_us > MICROS_PER_SECOND {
        problems.push("a kill stalled writes for more than 1 s".to_owned());
    }
    problems.extend(compare_replicas(&mut fixture.cluster, TOPIC).err());
    for id in REPLICAS {
        let result = read_from_replica(context, &fixture.cluster, id, log.sent);
        problems.extend(result.err().map(|error| format!("replica {id}: {error}")));
    }
    let end_offset = fixture.cluster.high_watermark(TOPIC, 0)?;
    if u64::try_from(end_offset) != Ok(log.sent.lines) {
        problems.push(format!("the log ends at offset {end_offset}"));
    }
    let summary = format!(
        "{} faults at {} kB/s; {throughput}; longest gap after a kill {} ms (0 if under 200); \
         sent {}",
        incidents.len(),
        rate / 1000,
        gap_us / 1000,
        log.sent
    );
    summary_or_failure(summary, &problems)
}

/// Fails early if the run would fill the disk, which would permanently remove replicas from the
/// ISR.
fn check_disk_space(bytes_per_replica: u64, dir: &Path) -> Result<(), Failure> {
    let replicated = bytes_per_replica.saturating_mul(REPLICAS.len() as u64);
    // The margin covers the rate measurement, indexes, and the space that brokers keep free.
    let needed_mb = replicated.saturating_add(replicated / 5) / 1_000_000;
    let free_mb = free_bytes(dir)? / 1_000_000;
    if free_mb < needed_mb {
        return Err(format!(
            "the run needs {needed_mb} MB in {}, but {free_mb} MB are free: lower --rate",
            dir.display()
        ));
    }
    Ok(())
}

fn max_bytes_per_second(context: &Context<'_>, cluster: &Cluster) -> Result<u64, Failure> {
    cluster
        .admin()
        .create_topic(&durable_topic("unthrottled", &[&REPLICAS]))?;
    let producer = TextProducer::start(cluster, context.clients, 0, "unthrottled")?;
    sleep(Duration::from_secs(12));
    let log = producer.finish()?;
    let samples = log.samples.get(WARM_UP_SECONDS..).unwrap_or_default();
    let total: u64 = samples.iter().map(|sample| sample.acknowledged).sum();
    let rate = total.checked_div(samples.len() as u64);
    rate.ok_or_else(|| "the producer reported no throughput".to_owned())
}

/// Returns the fault for a round. Even rounds affect a leader and odd rounds a follower. With
/// ZooKeeper, every third round affects a ZooKeeper server instead.
fn fault_of_round(round: usize, store: Store) -> Fault {
    let broker_faults = [Fault::Kill, Fault::Kill, Fault::Stop, Fault::Pause];
    match store {
        Store::Quorum => broker_faults[round % broker_faults.len()],
        Store::Zookeeper if round % 6 == 2 => Fault::KillZookeeperLeader,
        Store::Zookeeper if round % 6 == 5 => Fault::KillZookeeperFollower,
        Store::Zookeeper => broker_faults[(round - round / 3) % broker_faults.len()],
    }
}

fn run_round(fixture: &mut Fixture, round: usize, store: Store) -> Result<Incident, Failure> {
    let fault = fault_of_round(round, store);
    let leader = fixture.cluster.admin().partition(TOPIC)?.leader;
    let is_target = |id: &i32| (*id == leader) == round.is_multiple_of(2);
    let id = REPLICAS
        .into_iter()
        .find(is_target)
        .ok_or("the partition has no leader")?;
    let start_us = now_us();
    fixture.inject(id, fault)?;
    sleep(FAULT_DURATION);
    fixture.check_no_crash()?;
    fixture.repair(id, fault)?;
    if let Ok(zookeeper) = fixture.cluster.zookeeper() {
        until(
            RECOVERY_TIMEOUT,
            "all ZooKeeper servers are serving",
            || Ok(zookeeper.all_have_joined().then_some(())),
        )?;
    }
    fixture.wait_until_in_sync()?;
    Ok(Incident {
        fault,
        start_us,
        recovered_us: now_us(),
    })
}

fn throughput(log: &StreamLog, incidents: &[Incident]) -> Throughput {
    let grace = incidents.iter().map(|incident| {
        grace_period(
            incident.start_us / MICROS_PER_SECOND,
            incident.recovered_us / MICROS_PER_SECOND,
        )
    });
    let samples = log.samples.iter().skip(WARM_UP_SECONDS).copied();
    Throughput::new(
        samples.filter(|sample| sample.offered > 0),
        &grace.collect::<Vec<_>>(),
    )
}

/// Returns the longest gap that overlaps the first second after a kill.
fn longest_gap_after_kill_us(log: &StreamLog, incidents: &[Incident]) -> u64 {
    let kills = incidents
        .iter()
        .filter(|incident| !matches!(incident.fault, Fault::Stop | Fault::Pause));
    let gaps = kills.flat_map(|kill| {
        let gaps = log.gaps_us.iter();
        gaps.filter(|gap| {
            gap.start <= kill.start_us + MICROS_PER_SECOND && gap.end >= kill.start_us
        })
    });
    gaps.map(|gap| gap.end - gap.start).max().unwrap_or(0)
}

/// Makes a replica the leader and checks that it serves exactly the lines that were sent.
fn read_from_replica(
    context: &Context<'_>,
    cluster: &Cluster,
    id: i32,
    sent: Digest,
) -> Result<(), Failure> {
    let admin = cluster.admin();
    let mut replicas = REPLICAS;
    replicas.sort_by_key(|replica| *replica != id);
    admin.reassign(TOPIC, &[(0, &replicas)])?;
    until(RECOVERY_TIMEOUT, "the reassignment completes", || {
        Ok((admin.reassignment_count()? == 0).then_some(()))
    })?;
    admin.elect_preferred(TOPIC, &[0])?;
    admin.wait_for_partition(TOPIC, RECOVERY_TIMEOUT, "the replica leads", |view| {
        view.leader == id
    })?;
    let consume = cluster.client(require(&context.clients.go)?.run().args(["consume"]));
    sent.check_output(
        consume
            .args([TOPIC, &sent.lines.to_string()])
            .timeout_seconds(900),
    )
}

#[cfg(test)]
mod tests {
    use super::Fault::{Kill, KillZookeeperFollower, KillZookeeperLeader, Pause, Stop};
    use super::*;

    #[test]
    fn every_third_fault_hits_zookeeper() {
        let faults = |store| [0, 1, 2, 3, 4, 5].map(|round| fault_of_round(round, store));
        assert_eq!(
            faults(Store::Zookeeper),
            [
                Kill,
                Kill,
                KillZookeeperLeader,
                Stop,
                Pause,
                KillZookeeperFollower
            ]
        );
        assert_eq!(faults(Store::Quorum), [Kill, Kill, Stop, Pause, Kill, Kill]);
    }

    #[test]
    fn run_is_rejected_if_disk_is_too_small() {
        let dir = std::env::temp_dir();
        check_disk_space(0, &dir).unwrap();
        assert!(
            check_disk_space(u64::MAX, &dir)
                .unwrap_err()
                .contains("lower --rate")
        );
    }

    #[test]
    fn slow_seconds_and_gaps_are_attributed_to_faults() {
        let output = "S 1 10 10\nS 2 10 10\nS 50 10 10\nS 60 10 1\nS 80 10 9\nG 58000000 \
                      60500000\nDONE 3 9 ff\n";
        let log = StreamLog::parse(output);
        let incident = |fault, recovered: u64| {
            [Incident {
                fault,
                start_us: 59 * MICROS_PER_SECOND,
                recovered_us: recovered * MICROS_PER_SECOND,
            }]
        };
        let short_kill = throughput(&log, &incident(Kill, 60));
        assert_eq!(short_kill.to_string(), "1 of 2 seconds slow, worst 90 %");
        assert!(throughput(&log, &incident(Kill, 80)).check().is_ok());
        assert_eq!(
            longest_gap_after_kill_us(&log, &incident(Kill, 60)),
            2_500_000
        );
        assert_eq!(longest_gap_after_kill_us(&log, &incident(Stop, 60)), 0);
    }
}
