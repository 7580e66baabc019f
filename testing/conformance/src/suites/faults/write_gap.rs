//! Workloads with one paced producer, which measure the longest gap between two acknowledgements.
//!
//! The producer writes to one partition with `acks=all`, and brokers have their default timeouts.
//! Limits apply only to Highwater; Kafka's figures are reported for comparison.

use std::thread::sleep;
use std::time::{Duration, Instant};

use super::fixture::{Fixture, assign_roles, durable_topic};
use super::plan::{Fault, Plan, Role};
use super::{CaseGroup, Context, Summary, summary_or_failure};
use crate::Failure;
use crate::clients::producer::{PacedProducer, ProducerLog, now_us};
use crate::clients::{Clients, SKIPPED_PREFIX, require};
use crate::harness::cluster::{Admin, Layout, Store, until};
use crate::harness::process::Run;
use crate::tools;

pub(super) const FAILOVER: CaseGroup = CaseGroup {
    name: "failover",
    description: "Median and worst write gap of a franz-go producer with short timeouts (`eager` \
                  in `testing/conformance/go/ride.go`) that writes a record every 2 ms.",
    is_benchmark: true,
    supports_security: true,
};

pub(super) const FAILOVER_UNTUNED: CaseGroup = CaseGroup {
    name: "failover-untuned",
    description: "Like `failover`, with franz-go's default settings and without limits.",
    ..FAILOVER
};

pub(super) const PARTIAL_FAILURES: CaseGroup = CaseGroup {
    name: "partial",
    description: "Longest write gap of a franz-go producer with the manual's fast-failover \
                  settings that writes a record every 10 ms. Writes must resume during the fault, \
                  within 10 s and no later than on Kafka, and no acknowledged record may be lost. \
                  Needs root.",
    is_benchmark: true,
    supports_security: false,
};

pub(super) const CLIENTS: CaseGroup = CaseGroup {
    name: "clients",
    description: "Each client library is configured to retry, writes a record every 5 ms and \
                  reads it back in a group. No error may reach the application, the client must \
                  read every acknowledged record, and the log must contain it once and in order.",
    is_benchmark: false,
    supports_security: false,
};

pub(super) const CLIENTS_UNTUNED: CaseGroup = CaseGroup {
    name: "clients-untuned",
    description: "Like `clients`, with each library's default settings. Errors are only reported.",
    ..CLIENTS
};

/// Whether a client has the settings of its test program or its library's defaults.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Tuning {
    Tuned,
    Untuned,
}

impl Tuning {
    /// Returns the settings argument of a client program.
    fn profile(self, tuned: &'static str) -> &'static str {
        match self {
            Self::Tuned => tuned,
            Self::Untuned => "default",
        }
    }
}

/// A failover benchmark and its limits.
#[derive(Clone, Copy, Debug)]
pub(super) struct Failover {
    pub(super) plan: Plan,
    median_limit_ms: u128,
    worst_limit_ms: u128,
    /// Replaces both limits on ZooKeeper.
    zookeeper_limit_ms: Option<u128>,
    /// Repetitions, indexed by [`Tuning`].
    highwater_repetitions: [usize; 2],
    kafka_repetitions: [usize; 2],
    allows_client_errors: bool,
}

impl Failover {
    pub(super) const fn new(plan: Plan, median_limit_ms: u128, worst_limit_ms: u128) -> Self {
        Self {
            plan,
            median_limit_ms,
            worst_limit_ms,
            zookeeper_limit_ms: None,
            highwater_repetitions: [3, 1],
            kafka_repetitions: [1, 0],
            allows_client_errors: true,
        }
    }

    pub(super) const fn with_zookeeper_limit(mut self, limit_ms: u128) -> Self {
        self.zookeeper_limit_ms = Some(limit_ms);
        self
    }

    pub(super) const fn with_repetitions(
        mut self,
        highwater: [usize; 2],
        kafka: [usize; 2],
    ) -> Self {
        (self.highwater_repetitions, self.kafka_repetitions) = (highwater, kafka);
        self
    }

    pub(super) const fn without_errors(mut self) -> Self {
        self.allows_client_errors = false;
        self
    }

    fn repetitions(&self, context: &Context<'_>, tuning: Tuning) -> usize {
        let (requested, default) = if context.kind.is_highwater() {
            (context.options.times, self.highwater_repetitions)
        } else {
            (context.options.kafka_times, self.kafka_repetitions)
        };
        requested.unwrap_or(default[tuning as usize])
    }

    fn check_limits(
        &self,
        context: &Context<'_>,
        tuning: Tuning,
        gaps: &GapMeasurements,
    ) -> Result<String, Failure> {
        let Some((median, worst)) = gaps.median_and_worst_ms() else {
            return Ok("not measured".to_owned());
        };
        let mut summary = format!("{median} ms, worst {worst} ms of {}", gaps.durations.len());
        if let Some(first) = gaps.errors.first() {
            summary += &format!(", {} client errors, the first: {first}", gaps.errors.len());
        }
        if !context.kind.is_highwater() || tuning == Tuning::Untuned {
            return Ok(summary);
        }
        let (median_limit, worst_limit) = match (context.store, self.zookeeper_limit_ms) {
            (Store::Zookeeper, Some(limit)) => (limit, limit),
            _ => (self.median_limit_ms, self.worst_limit_ms),
        };
        summary += &format!(" (limits: {median_limit} ms, worst {worst_limit} ms)");
        let has_errors = !self.allows_client_errors && !gaps.errors.is_empty();
        let required = self.highwater_repetitions[Tuning::Tuned as usize];
        if median >= median_limit || worst >= worst_limit || has_errors {
            Err(summary)
        } else if gaps.durations.len() < required {
            Err(format!(
                "{SKIPPED_PREFIX}the goal requires {required} repetitions: {summary}"
            ))
        } else {
            Ok(summary)
        }
    }
}

/// The measurements of all repetitions of a failover benchmark.
#[derive(Default)]
struct GapMeasurements {
    durations: Vec<Duration>,
    /// Errors that reached the application.
    errors: Vec<String>,
}

impl GapMeasurements {
    fn median_and_worst_ms(&self) -> Option<(u128, u128)> {
        let mut sorted: Vec<u128> = self.durations.iter().map(Duration::as_millis).collect();
        sorted.sort_unstable();
        Some((*sorted.get(sorted.len() / 2)?, *sorted.last()?))
    }
}

fn start_producer(fixture: &Fixture, run: Run) -> Result<PacedProducer, Failure> {
    let log = format!("producer-{}.log", fixture.topic);
    PacedProducer::start(run, &fixture.cluster.dir().join(log))
}

fn start_franz_go(
    context: &Context<'_>,
    fixture: &Fixture,
    interval_us: &str,
    profile: &str,
) -> Result<PacedProducer, Failure> {
    let run = fixture
        .cluster
        .client(require(&context.clients.go)?.run().args(["ride"]));
    start_producer(
        fixture,
        run.args([&fixture.topic, interval_us, profile, "produce"]),
    )
}

/// Repeats a fault on one cluster, with a new topic each time.
pub(super) fn failover(
    context: &Context<'_>,
    row: &Failover,
    tuning: Tuning,
) -> Result<String, Failure> {
    /// The cluster counts as recovered once it acknowledges a record that was sent this long after
    /// the fault.
    const SETTLE_US: u64 = 1_500_000;
    let (plan, repetitions) = (&row.plan, row.repetitions(context, tuning));
    let mut gaps = GapMeasurements::default();
    if repetitions == 0 {
        return row.check_limits(context, tuning, &gaps);
    }
    let mut layout = context.fault_tolerant_layout();
    layout.networked = plan.has_fault(|fault| fault == Fault::Isolate);
    let mut fixture = Fixture::start(context, layout, plan)?;
    for repetition in 0..repetitions {
        fixture.create_topic(&format!("t{repetition}"), 1, plan)?;
        let mut producer = start_franz_go(context, &fixture, "2000", tuning.profile("eager"))?;
        producer.wait_for_acks(300)?;
        let start_us = now_us();
        fixture.inject_plan(plan, || {})?;
        producer
            .wait_for_ack_of_record_sent_after(now_us() + SETTLE_US, Duration::from_secs(90))?;
        let log = producer.finish()?;
        gaps.durations.push(log.longest_gap(start_us)?);
        gaps.errors.extend(log.errors);
        fixture.check_no_crash()?;
        fixture.repair_plan(plan)?;
        fixture.wait_for_voters()?;
    }
    row.check_limits(context, tuning, &gaps)
}

/// Measures the time until 10,000 partitions have a new leader, on a new cluster each time.
pub(super) fn many_partitions(context: &Context<'_>, row: &Failover) -> Result<String, Failure> {
    const TOPICS: usize = 10;
    const PARTITIONS_PER_TOPIC: usize = 1000;
    const WRITES_PER_TOPIC: usize = 20;
    const TIMEOUT: Duration = Duration::from_secs(120);
    let go = require(&context.clients.go)?;
    let mut gaps = GapMeasurements::default();
    for _ in 0..row.repetitions(context, Tuning::Tuned) {
        let mut fixture = Fixture::start(context, context.fault_tolerant_layout(), &row.plan)?;
        let topics = || (0..TOPICS).map(|index| format!("many-{index}"));
        fixture.replicas = assign_roles(&fixture.cluster, row.plan.controller)?;
        let assignment = vec![fixture.replicas.as_slice(); PARTITIONS_PER_TOPIC];
        let admin = fixture.cluster.admin();
        topics().try_for_each(|topic| admin.create_topic(&durable_topic(&topic, &assignment)))?;
        topics().try_for_each(|topic| admin.wait_until_in_sync(&topic, TIMEOUT))?;
        let (killed, start) = (fixture.broker_id(Role::Leader), Instant::now());
        fixture.inject_plan(&row.plan, || {})?;
        for id in fixture.cluster.running_brokers() {
            let admin = Admin::from_addresses(vec![fixture.cluster.node(id)?.bootstrap()]);
            until(TIMEOUT, "every partition has a live leader", || {
                let leaders = admin.leaders()?;
                Ok((!leaders.contains(&killed) && !leaders.contains(&-1)).then_some(()))
            })?;
        }
        let counts =
            [TOPICS, PARTITIONS_PER_TOPIC, WRITES_PER_TOPIC].map(|count| count.to_string());
        let write = fixture
            .cluster
            .client(go.run().args(["touch"]))
            .args(["many"])
            .args(counts);
        write
            .timeout_seconds(TIMEOUT.as_secs())
            .output()?
            .require_success()?;
        gaps.durations.push(start.elapsed());
    }
    row.check_limits(context, Tuning::Tuned, &gaps)
}

/// The effect of a partial failure on a producer.
struct Outage {
    /// The longest gap, including the recovery after the fault.
    gap: Duration,
    resumed_during_fault: bool,
    lost_records: usize,
}

impl Outage {
    fn is_acceptable(&self) -> bool {
        self.resumed_during_fault && self.gap <= Duration::from_secs(10) && self.lost_records == 0
    }
}

/// Keeps a fault in place until writes resume, and then counts lost records.
pub(super) fn partial_failure(context: &Context<'_>, plan: &Plan) -> Result<Summary, Failure> {
    /// Long enough to observe a late or second interruption.
    const MIN_FAULT_DURATION: Duration = Duration::from_secs(15);
    const MAX_FAULT_DURATION: Duration = Duration::from_secs(45);
    let mut fixture = Fixture::start(context, Layout::combined(3).networked(), plan)?;
    fixture.create_topic("t", 1, plan)?;
    let mut producer = start_franz_go(context, &fixture, "10000", "fast")?;
    producer.wait_for_acks(100)?;
    let (start, start_us) = (Instant::now(), now_us());
    fixture.inject_plan(plan, || {})?;
    sleep(MIN_FAULT_DURATION);
    let remaining = MAX_FAULT_DURATION.saturating_sub(start.elapsed());
    let resumed = producer.wait_for_ack_of_record_sent_after(now_us(), remaining);
    fixture.repair_plan(plan)?;
    fixture.wait_until_in_sync()?;
    producer.wait_for_acks(100)?;
    let log = producer.finish()?;
    let count = fixture.cluster.high_watermark("t", 0)?.to_string();
    let consume = fixture
        .cluster
        .client(require(&context.clients.go)?.run().args(["consume"]));
    let consumed = consume
        .args(["t", &count])
        .output()?
        .require_success()?
        .text();
    let consumed: Vec<u64> = consumed
        .lines()
        .filter_map(|line| line.parse().ok())
        .collect();
    let outage = Outage {
        gap: log.longest_gap(start_us)?,
        resumed_during_fault: resumed.is_ok(),
        lost_records: log.missing_records(&consumed).len(),
    };
    let mut text = if outage.resumed_during_fault {
        format!("{:.1} s", outage.gap.as_secs_f64())
    } else {
        "no writes during the fault".to_owned()
    };
    if outage.lost_records > 0 {
        text += &format!(", {} records lost", outage.lost_records);
    }
    if context.kind.is_highwater() && !outage.is_acceptable() {
        return Err(text);
    }
    Ok(Summary {
        text,
        gap: Some(outage.gap),
    })
}

/// A client library with a paced producer program in `testing/conformance`.
#[derive(Clone, Copy, Debug)]
pub(super) enum Library {
    Librdkafka,
    Java,
    FranzGo,
    Sarama,
    Kafkajs,
}

impl Library {
    pub(super) const ALL: [(&str, Self); 5] = [
        ("librdkafka", Self::Librdkafka),
        ("java", Self::Java),
        ("franz-go", Self::FranzGo),
        ("sarama", Self::Sarama),
        ("kafkajs", Self::Kafkajs),
    ];

    fn command(self, clients: &Clients, args: [&str; 4]) -> Result<Run, Failure> {
        Ok(match self {
            Self::Librdkafka => require(&clients.python)?.run("ride.py").args(args),
            Self::Java => require(&clients.java)?.paced_producer().args(args),
            Self::FranzGo => require(&clients.go)?
                .run()
                .args(["ride"])
                .args(args)
                .args(["consume"]),
            Self::Sarama => require(&clients.go)?.run().args(["ride-sarama"]).args(args),
            Self::Kafkajs => require(&tools::node())?.run("ride.js").args(args),
        })
    }
}

/// Checks that a client library keeps producing and consuming through a fault.
pub(super) fn client_library(
    context: &Context<'_>,
    plan: &Plan,
    library: Library,
    tuning: Tuning,
) -> Result<String, Failure> {
    let mut fixture = Fixture::start(context, Layout::combined(3), plan)?;
    fixture.create_topic("t", 1, plan)?;
    let bootstrap = fixture.cluster.bootstrap();
    let command = library.command(
        context.clients,
        [&bootstrap, "t", "5000", tuning.profile("patient")],
    )?;
    let wait_for_acks = |producer: &mut PacedProducer, count| match producer.wait_for_acks(count) {
        Err(_) if tuning == Tuning::Untuned => Ok(()),
        result => result,
    };
    let run = || {
        let mut producer = start_producer(&fixture, command)?;
        producer.wait_for_acks(200)?;
        let start_us = now_us();
        fixture.inject_plan(plan, || {})?;
        if plan.has_fault(|fault| fault == Fault::Kill) {
            wait_for_acks(&mut producer, 400)?;
            fixture.repair_plan(plan)?;
            fixture.wait_until_in_sync()?;
        }
        wait_for_acks(&mut producer, 200)?;
        let log = producer.finish()?;
        fixture.wait_for_voters()?;
        check_delivery(context, &bootstrap, &log, start_us)
    };
    match run() {
        Err(error) if tuning == Tuning::Untuned => Ok(format!("with errors: {error}")),
        result => result,
    }
}

fn check_delivery(
    context: &Context<'_>,
    bootstrap: &str,
    log: &ProducerLog,
    fault_start_us: u64,
) -> Result<String, Failure> {
    let mut problems = Vec::from_iter(log.check_no_errors().err());
    let unread = log.missing_records(&log.reads).len();
    if unread > 0 {
        problems.push(format!(
            "the client did not read {unread} acknowledged records"
        ));
    }
    problems.extend(
        log.check_exactly_once(&context.consume_numbers(bootstrap)?)
            .err(),
    );
    let gap_ms = log.longest_gap(fault_start_us)?.as_millis();
    summary_or_failure(
        format!("{} acknowledged, longest gap {gap_ms} ms", log.acks.len()),
        &problems,
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn gaps_report_median_and_worst() {
        let gaps = GapMeasurements {
            durations: [30, 10, 20].map(Duration::from_millis).to_vec(),
            errors: Vec::new(),
        };
        assert_eq!(gaps.median_and_worst_ms(), Some((20, 30)));
        assert_eq!(GapMeasurements::default().median_and_worst_ms(), None);
    }

    #[test]
    fn outage_is_acceptable_only_if_short_and_lossless() {
        let outage = |gap_ms, resumed_during_fault, lost_records| Outage {
            gap: Duration::from_millis(gap_ms),
            resumed_during_fault,
            lost_records,
        };
        assert!(outage(3000, true, 0).is_acceptable());
        assert!(!outage(3000, true, 1).is_acceptable());
        assert!(!outage(3000, false, 0).is_acceptable());
        assert!(!outage(10_001, true, 0).is_acceptable());
    }
}
