//! The transactional workload: three client libraries process bank transfers while brokers are
//! killed. Each order must take effect exactly once, so the sum of all accounts never changes.

use std::collections::BTreeMap;
use std::thread::sleep;
use std::time::{Duration, Instant};

use super::fixture::durable_topic;
use super::{CaseGroup, Context, FaultCase};
use crate::Failure;
use crate::clients::{Worker, require};
use crate::harness::cluster::{Cluster, Layout};

const GROUP: CaseGroup = CaseGroup {
    name: "transfers",
    description: "Java, franz-go and librdkafka consume transfer orders and write both account \
                  entries in a transaction. After each round, every order must have taken effect \
                  exactly once.",
    is_benchmark: false,
    supports_security: false,
};

const ORDERS_TOPIC: &str = "orders";
const ACCOUNTS_TOPIC: &str = "accounts";
const ASSIGNMENT: [&[i32]; 3] = [&[0, 1, 2], &[1, 2, 0], &[2, 0, 1]];
const ORDERS_PER_ROUND: usize = 20_000;
/// Maximum time for a round to complete, and for a client to exit.
const TIMEOUT: Duration = Duration::from_secs(150);

pub(super) fn case() -> FaultCase {
    FaultCase::new(
        GROUP,
        "kill-each-broker",
        "one broker is killed in each round",
        run,
    )
}

fn run(context: &Context<'_>) -> Result<String, Failure> {
    let layout = Layout::combined(3)
        .with_setting("broker.session.timeout.ms=3000")
        .with_setting("broker.heartbeat.interval.ms=500")
        .with_setting("group.initial.rebalance.delay.ms=0");
    let mut cluster = context.start_cluster(layout)?;
    for topic in [ORDERS_TOPIC, ACCOUNTS_TOPIC] {
        cluster
            .admin()
            .create_topic(&durable_topic(topic, &ASSIGNMENT))?;
    }
    let mut processors = start_processors(context, &cluster)?;
    let (bootstrap, start) = (cluster.bootstrap(), Instant::now());
    let mut rounds = 0;
    for id in cluster.brokers().into_iter().cycle() {
        if rounds >= ASSIGNMENT.len() && start.elapsed() >= context.duration_or(0) {
            break;
        }
        run_go(
            context,
            [
                "bank-orders",
                &bootstrap,
                ORDERS_TOPIC,
                &ORDERS_PER_ROUND.to_string(),
            ],
        )?;
        rounds += 1;
        sleep(Duration::from_secs(3));
        cluster.node(id)?.kill();
        sleep(Duration::from_secs(6));
        cluster.node(id)?.start()?;
        cluster
            .admin()
            .wait_until_in_sync(ACCOUNTS_TOPIC, TIMEOUT)?;
        wait_until_balanced(context, &bootstrap, rounds)?;
    }
    processors.values_mut().for_each(Worker::close_input);
    let mut summary = format!("{} orders in {rounds} rounds", rounds * ORDERS_PER_ROUND);
    for (name, processor) in &mut processors {
        let output = processor.finish(TIMEOUT)?;
        let counts = output.lines().find_map(|line| line.strip_prefix("DONE "));
        let counts = counts.ok_or_else(|| format!("{name} exited without reporting its counts"))?;
        summary += &format!(", {name} {counts}");
    }
    wait_until_balanced(context, &bootstrap, rounds)?;
    Ok(summary)
}

fn start_processors(
    context: &Context<'_>,
    cluster: &Cluster,
) -> Result<BTreeMap<&'static str, Worker>, Failure> {
    let clients = context.clients;
    let mut processors = BTreeMap::new();
    for (name, run) in [
        ("java", require(&clients.java)?.bank_program()),
        ("franz-go", require(&clients.go)?.run().args(["bank"])),
        ("librdkafka", require(&clients.python)?.run("bank.py")),
    ] {
        let run = run.args([
            &cluster.bootstrap(),
            ORDERS_TOPIC,
            ACCOUNTS_TOPIC,
            "processors",
            name,
        ]);
        let log = cluster.dir().join(format!("{name}.log"));
        processors.insert(name, Worker::start(run, &log)?);
    }
    Ok(processors)
}

fn run_go(context: &Context<'_>, args: [&str; 4]) -> Result<String, Failure> {
    let run = require(&context.clients.go)?.run().args(args);
    Ok(run.timeout_seconds(120).output()?.require_success()?.text())
}

/// Waits until all orders of `rounds` rounds have been processed.
fn wait_until_balanced(
    context: &Context<'_>,
    bootstrap: &str,
    rounds: usize,
) -> Result<(), Failure> {
    let expected = (2 * rounds * ORDERS_PER_ROUND).to_string();
    let deadline = Instant::now() + TIMEOUT;
    loop {
        let entries = run_go(
            context,
            ["bank-balance", bootstrap, ACCOUNTS_TOPIC, &expected],
        )?;
        match check_entries(&entries, rounds) {
            Err(Imbalance::Incomplete(_)) if Instant::now() < deadline => {}
            Err(Imbalance::Incomplete(error) | Imbalance::Permanent(error)) => return Err(error),
            Ok(()) => return Ok(()),
        }
    }
}

#[derive(PartialEq, Eq, Debug)]
enum Imbalance {
    /// Some orders may not have been processed yet.
    Incomplete(String),
    Permanent(String),
}

/// Checks lines of the form `ACCOUNT ORDER,AMOUNT`. Every round repeats the same order numbers.
fn check_entries(entries: &str, rounds: usize) -> Result<(), Imbalance> {
    let mut orders: BTreeMap<&str, (usize, i64)> = BTreeMap::new();
    for line in entries.lines() {
        let parse = || {
            let (order, amount) = line.split_once(' ')?.1.split_once(',')?;
            Some((order, amount.parse::<i64>().ok()?))
        };
        let (order, amount) =
            parse().ok_or_else(|| Imbalance::Permanent(format!("malformed entry: {line}")))?;
        let (count, sum) = orders.entry(order).or_default();
        *count += 1;
        *sum += amount;
    }
    let expected = 2 * rounds;
    if let Some((order, (count, _))) = orders.iter().find(|(_, (count, _))| *count > expected) {
        return Err(Imbalance::Permanent(format!(
            "order {order} was processed twice: it has {count} entries instead of {expected}"
        )));
    }
    let complete = orders
        .values()
        .filter(|order| **order == (expected, 0))
        .count();
    if complete != ORDERS_PER_ROUND {
        let example = orders.iter().find(|(_, order)| **order != (expected, 0));
        return Err(Imbalance::Incomplete(format!(
            "{complete} of {ORDERS_PER_ROUND} orders have {expected} entries that sum to 0; first \
             exception: {example:?}"
        )));
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn entries(orders: usize) -> String {
        (0..orders)
            .map(|order| format!("1 {order},-5\n2 {order},5\n"))
            .collect()
    }

    #[test]
    fn missing_partial_and_duplicated_orders_are_detected() {
        let complete = entries(ORDERS_PER_ROUND);
        assert_eq!(check_entries(&complete, 1), Ok(()));
        assert_eq!(check_entries(&complete.repeat(2), 2), Ok(()));
        for incomplete in [entries(7), complete.replacen("1 0,-5\n", "", 1)] {
            assert!(matches!(
                check_entries(&incomplete, 1),
                Err(Imbalance::Incomplete(_))
            ));
        }
        let duplicated = complete + "1 7,-5\n2 7,5\n";
        assert!(matches!(
            check_entries(&duplicated, 1),
            Err(Imbalance::Permanent(_))
        ));
    }
}
