//! The soak test: three real nodes run all features at once while they are killed and paused.
//!
//! Background tasks run at their shortest intervals so that they overlap on real threads, which the
//! simulator cannot test. At the end, each replica is made the leader in turn. Its records are
//! compared with the clients' history and with those of the other replicas.

mod administration;
mod audit;
mod check;
mod checked_groups;
mod client;
mod faults;
mod groups;
mod history;
mod losses;
mod mistakes;
mod producer;
mod reader;
mod replicas;
mod security;
mod setup;
mod timeline;
mod topics;
mod writers;

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Mutex, MutexGuard, OnceLock, PoisonError};
use std::time::{Duration, Instant};

use group_workload::Check;

use crate::Failure;
use crate::clients::producer::now_ms;
use crate::harness::brokers::BrokerKind;
use crate::harness::cluster::{Cluster, Store};
use crate::suites::differential::random::Random;
use checked_groups::CheckedGroup;
use history::History;
use producer::Mode;
use reader::Log;
use setup::Deployment;
use topics::{ARCHIVE, EVENTS, LEDGER, RECENT, TABLE, WINDOW, partitions_of};

const NODES: [i32; 3] = [0, 1, 2];
/// Timeout for every condition. It is generous so that the test passes on an overloaded machine.
const TIMEOUT: Duration = Duration::from_secs(240);
/// Counters that must not be zero: a run without these operations has not tested them.
const REQUIRED_COUNTERS: [&str; 13] = [
    "idempotent writes",
    "v1 transactions committed",
    "offset commits",
    "reassignments",
    administration::COMPLETED_MOVES,
    "topic deletions",
    "faults",
    Check::Handover.name(),
    Check::CommittedOffset.name(),
    Check::StaleCommit.name(),
    Check::TaskHandover.name(),
    Check::SharedRecord.name(),
    Check::Acceptance.name(),
];

#[derive(Clone, Copy, Debug)]
pub struct Options {
    /// How long load and faults last. Startup and the final reads take additional time.
    pub duration: Duration,
    pub store: Store,
    /// Determines the faults and the choices of the clients, but not the timing of threads.
    pub seed: u64,
}

/// The state that all threads of a run share.
#[derive(Debug)]
struct Context {
    deployment: Deployment,
    history: Mutex<History>,
    counters: Mutex<BTreeMap<String, usize>>,
    failures: Mutex<Vec<Failure>>,
    is_stopping: AtomicBool,
    /// When all nodes were stopped for the restore.
    restored_at_ms: OnceLock<i64>,
}

impl Context {
    fn history(&self) -> MutexGuard<'_, History> {
        lock(&self.history)
    }

    fn increment_counter(&self, event: &str) {
        *lock(&self.counters).entry(event.to_owned()).or_default() += 1;
    }

    /// Records a failure, which ends all workloads and retries.
    fn fail(&self, failure: Failure) {
        lock(&self.failures).push(failure);
        self.is_stopping.store(true, Ordering::Relaxed);
    }

    fn has_failed(&self) -> bool {
        !lock(&self.failures).is_empty()
    }

    /// Sleeps for `pause` and returns true, or returns false as soon as the workloads must stop.
    fn sleep_unless_stopping(&self, pause: Duration) -> bool {
        let end = Instant::now() + pause;
        while !self.is_stopping.load(Ordering::Relaxed) {
            let remaining = end.saturating_duration_since(Instant::now());
            if remaining.is_zero() {
                return true;
            }
            std::thread::sleep(remaining.min(Duration::from_millis(100)));
        }
        false
    }
}

fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

/// Runs the soak test, and prints its faults and the number of operations of each kind.
///
/// # Errors
/// A record is lost, duplicated or wrongly visible, replicas differ, a node exits, or the cluster
/// does not recover. The directories and logs of the nodes are kept in that case.
pub fn run(kind: &BrokerKind, options: Options) -> Result<(), Failure> {
    let Options {
        duration,
        store,
        seed,
    } = options;
    println!(
        "soak test: {} s, store {store:?}, seed {seed}",
        duration.as_secs()
    );
    let mut cluster = setup::prepare(kind, store)?;
    let mut failures =
        run_load_and_checks(&mut cluster, options).unwrap_or_else(|failure| vec![failure]);
    failures.extend(faults::logged_failures(&mut cluster)?);
    if failures.is_empty() {
        return Ok(());
    }
    let dir = cluster.keep();
    Err(format!(
        "the soak test failed with seed {seed}; its data and logs are in {dir}\n{}",
        failures.join("\n")
    ))
}

/// Starts the cluster, runs the load and the checks, and returns all failures.
fn run_load_and_checks(cluster: &mut Cluster, options: Options) -> Result<Vec<Failure>, Failure> {
    let context = Context {
        deployment: setup::start(cluster)?,
        history: Mutex::default(),
        counters: Mutex::default(),
        failures: Mutex::default(),
        is_stopping: AtomicBool::new(false),
        restored_at_ms: OnceLock::new(),
    };
    let live = run_workloads(cluster, &context, options);
    administration::count_completed_moves(cluster, &context)?;
    let counters = lock(&context.counters).clone();
    for (event, count) in &counters {
        println!("  {count:>7} {event}");
    }
    if !context.has_failed() {
        match replicas::read_all(cluster, &context) {
            Ok(state) => {
                let history = std::mem::take(&mut *context.history());
                let records: usize = state.logs.iter().map(|log| log.records.len()).sum();
                println!(
                    "  {records:>7} records read from {} replicas",
                    state.logs.len()
                );
                let violations = check::violations(history, &live, &state.logs, &state.offsets);
                lock(&context.failures).extend(violations);
            }
            Err(failure) => context.fail(failure),
        }
    }
    let mut failures = lock(&context.failures).clone();
    if failures.is_empty() {
        let v2 = context
            .deployment
            .has_transactions_v2
            .then_some("v2 transactions committed");
        let absent = REQUIRED_COUNTERS
            .into_iter()
            .chain(v2)
            .filter(|event| !counters.contains_key(*event));
        failures.extend(absent.map(|event| format!("the run is inconclusive: it had no {event}")));
        failures.extend(audit::violations(cluster)?);
        failures.extend(timeline::violations(cluster, &context)?);
    }
    Ok(failures)
}

/// Runs all workloads during the faults, and returns the records that the live consumer received.
fn run_workloads(cluster: &mut Cluster, context: &Context, options: Options) -> Vec<Log> {
    let mut seeds = Random::new(options.seed);
    let fault_random = Random::new(seeds.next());
    let groups = CheckedGroup::all(&context.deployment.partitions);
    std::thread::scope(|scope| {
        // One producer per partition, so that an unavailable partition does not stall the others.
        for partition in partitions_of(
            &context.deployment.partitions,
            &[LEDGER, TABLE, EVENTS, WINDOW, ARCHIVE, RECENT],
        ) {
            let random = Random::new(seeds.next());
            scope.spawn(move || writers::run_idempotent_producer(context, partition, random));
        }
        let mut spawn = |workload: fn(&Context, Random)| {
            let random = Random::new(seeds.next());
            scope.spawn(move || workload(context, random));
        };
        spawn(writers::long_transactions);
        spawn(|context, random| writers::short_transactions(context, Mode::TransactionsV1, random));
        spawn(|context, random| groups::run_member(context, 0, random));
        spawn(|context, random| groups::run_member(context, 1, random));
        spawn(administration::reassign);
        spawn(administration::move_between_directories);
        spawn(administration::run_topic_churn);
        if context.deployment.has_transactions_v2 {
            spawn(|context, random| {
                writers::short_transactions(context, Mode::TransactionsV2, random)
            });
        } else {
            println!("  the cluster does not support transaction.version 2");
        }
        let consumer = scope.spawn(|| reader::tail_partitions(context));
        if cluster.kind().is_highwater()
            && let Err(failure) = mistakes::restore_cluster(cluster, context)
        {
            context.fail(failure);
        }
        // These groups commit offsets beyond the end of their logs, which a restore would limit.
        for group in &groups {
            for member in 0..group.client_count() {
                let random = Random::new(seeds.next());
                scope.spawn(move || group.run_member(context, member, random));
            }
        }
        if let Err(failure) = faults::inject(cluster, context, options.duration, fault_random) {
            context.fail(failure);
        }
        groups.iter().for_each(CheckedGroup::settle);
        groups.iter().for_each(|group| group.check(context));
        context.is_stopping.store(true, Ordering::Relaxed);
        consumer
            .join()
            .unwrap_or_else(|panic| std::panic::resume_unwind(panic))
    })
}
