//! Transfers between accounts, carried out by three client libraries in transactions while brokers are killed: every order counts
//! once, so that the sum of all accounts never changes.

use std::collections::BTreeMap;
use std::process::ChildStdin;
use std::time::{Duration, Instant};

use crate::Failure;
use crate::harness::brokers::Kind;
use crate::harness::cluster::{Cluster, Layout, NewTopic, until};
use crate::harness::process::{Output, Run, Running};
use crate::suites::checks::Clients;

const ORDERS: &str = "orders";
const ACCOUNTS: &str = "accounts";
const GROUP: &str = "clerks";
/// The replicas of each partition: every broker leads some.
const PLACED: [&[i32]; 3] = [&[0, 1, 2], &[1, 2, 0], &[2, 0, 1]];
/// Orders in a round; in each a broker is killed.
const ORDERS_PER_ROUND: usize = 20_000;
/// From the first order of a round to the death of a broker.
const BEFORE: Duration = Duration::from_secs(3);
/// How long it is away.
const AWAY: Duration = Duration::from_secs(6);
/// Longest wait for the end of a round, and for a client's.
const LIMIT: Duration = Duration::from_secs(150);

/// The clients at work.
struct Clerks(Vec<(&'static str, Running, Option<ChildStdin>)>);

impl Clerks {
    fn start(cluster: &Cluster, clients: &Clients) -> Result<Self, Failure> {
        let bootstrap = cluster.bootstrap();
        let words = |name: &str| [&bootstrap, ORDERS, ACCOUNTS, GROUP, name].map(str::to_owned);
        let java = clients.java.as_ref().map_err(ToString::to_string)?;
        let go = clients.go.as_ref().map_err(ToString::to_string)?;
        let python = clients.python.as_ref().map_err(ToString::to_string)?;
        let runs: [(&'static str, Run); 3] = [
            ("java", java.bank().args(words("java"))),
            ("franz-go", go.run().args(["bank"]).args(words("franz-go"))),
            (
                "librdkafka",
                python.run("bank.py").args(words("librdkafka")),
            ),
        ];
        let mut clerks = Self(Vec::new());
        for (name, run) in runs {
            let log = cluster.folder().join(format!("{name}.log"));
            let (running, input) = run.start_fed(&log)?;
            clerks.0.push((name, running, Some(input)));
        }
        Ok(clerks)
    }

    /// Ends them; how many orders each has carried out.
    fn finish(mut self) -> Result<Vec<String>, Failure> {
        for (_, _, input) in &mut self.0 {
            drop(input.take());
        }
        let mut done = Vec::new();
        for (name, mut running, _) in self.0 {
            let code = running.wait(LIMIT);
            let log = running.log_text();
            let said = log.lines().find_map(|line| line.strip_prefix("DONE "));
            match (code, said) {
                (Some(0), Some(said)) => done.push(format!("{name} {said}")),
                _ => {
                    let last: Vec<&str> = log.lines().rev().take(5).collect();
                    return Err(format!("{name} ended with {code:?}: {}", last.join(" | ")));
                }
            }
        }
        Ok(done)
    }
}

/// Runs rounds for so long, at least one for each broker: what was seen.
///
/// # Errors
/// An order counts not at all or twice, or a client gives up.
pub fn transfers(kind: &Kind, clients: &Clients, time: Duration) -> Result<String, Failure> {
    let layout = Layout::combined(3)
        .with("broker.session.timeout.ms=3000")
        .with("broker.heartbeat.interval.ms=500")
        .with("group.initial.rebalance.delay.ms=0");
    let mut cluster = Cluster::start(kind, &layout)?;
    let shown = show(&mut cluster, clients, time);
    if shown.is_err() && std::env::var_os("KEEP_BROKERS").is_some() {
        cluster.keep();
    }
    shown
}

fn show(cluster: &mut Cluster, clients: &Clients, time: Duration) -> Result<String, Failure> {
    for topic in [ORDERS, ACCOUNTS] {
        let topic = NewTopic::placed(topic, &PLACED).with("min.insync.replicas", "2");
        cluster.admin().create(&topic)?;
    }
    let clerks = Clerks::start(cluster, clients)?;
    let begun = Instant::now();
    let mut rounds = 0;
    for victim in [0, 1, 2].into_iter().cycle() {
        if rounds >= PLACED.len() && begun.elapsed() >= time {
            break;
        }
        give_orders(cluster, clients)?;
        rounds += 1;
        std::thread::sleep(BEFORE);
        cluster.node(victim)?.kill();
        std::thread::sleep(AWAY);
        cluster.node(victim)?.up()?;
        until(LIMIT, "all replicas are in sync", || {
            let view = cluster.admin().topic(ACCOUNTS)?;
            let whole = view.partitions.iter().all(|it| it.isr.len() == 3);
            Ok(whole.then_some(()))
        })?;
        balance(cluster, clients, rounds)?;
    }
    let done = clerks.finish()?;
    balance(cluster, clients, rounds)?;
    Ok(format!(
        "{} orders in {rounds} rounds, each counted once, the sum is 0 after each; {}",
        rounds * ORDERS_PER_ROUND,
        done.join(", ")
    ))
}

fn go(clients: &Clients, words: &[&str]) -> Result<String, Failure> {
    let go = clients.go.as_ref().map_err(ToString::to_string)?;
    let said = go.run().args(words).limit_seconds(120).output();
    Ok(said.and_then(Output::success)?.text())
}

fn give_orders(cluster: &Cluster, clients: &Clients) -> Result<(), Failure> {
    let count = ORDERS_PER_ROUND.to_string();
    let bootstrap = cluster.bootstrap();
    go(clients, &["bank-orders", &bootstrap, ORDERS, &count]).map(drop)
}

/// Waits until all orders are carried out, and adds up.
fn balance(cluster: &Cluster, clients: &Clients, rounds: usize) -> Result<(), Failure> {
    let expected = (2 * rounds * ORDERS_PER_ROUND).to_string();
    let bootstrap = cluster.bootstrap();
    let end = Instant::now() + LIMIT;
    loop {
        let said = go(clients, &["bank-balance", &bootstrap, ACCOUNTS, &expected])?;
        match judge(&said, rounds) {
            // Some are still to be carried out.
            Err(Wrong::Missing(_)) if Instant::now() < end => {}
            Err(Wrong::Missing(why) | Wrong::Ever(why)) => return Err(why),
            Ok(()) => return Ok(()),
        }
    }
}

/// What is wrong with the accounts.
#[derive(Clone, PartialEq, Eq, Debug)]
enum Wrong {
    /// It may still become right.
    Missing(String),
    /// It never will.
    Ever(String),
}

/// Lines are `ACCOUNT ORDER,AMOUNT`; each order is given once in every round.
fn judge(said: &str, rounds: usize) -> Result<(), Wrong> {
    let mut orders: BTreeMap<&str, (usize, i64)> = BTreeMap::new();
    for line in said.lines() {
        let entry = line.split_once(' ').and_then(|(_, it)| it.split_once(','));
        let amount = entry.and_then(|(order, it)| Some((order, it.parse::<i64>().ok()?)));
        let (order, amount) = amount.ok_or_else(|| Wrong::Ever(format!("no entry: {line}")))?;
        let (entries, sum) = orders.entry(order).or_default();
        *entries += 1;
        *sum += amount;
    }
    let wanted = 2 * rounds;
    if let Some((order, (entries, _))) = orders.iter().find(|(_, it)| it.0 > wanted) {
        return Err(Wrong::Ever(format!(
            "order {order} has {entries} entries, more than {wanted}: it was carried out twice"
        )));
    }
    let whole = orders.values().filter(|it| **it == (wanted, 0)).count();
    if whole != ORDERS_PER_ROUND {
        let first = orders.iter().find(|(_, it)| **it != (wanted, 0));
        return Err(Wrong::Missing(format!(
            "{whole} of {ORDERS_PER_ROUND} orders have {wanted} entries that add up to 0; the first other one is {first:?}"
        )));
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn accounts(orders: usize) -> String {
        let entries = (0..orders).map(|order| format!("1 {order},-5\n2 {order},5\n"));
        entries.collect()
    }

    #[test]
    fn every_order_counts_once() {
        let whole = accounts(ORDERS_PER_ROUND);
        assert_eq!(judge(&whole, 1), Ok(()));
        assert!(matches!(judge(&accounts(7), 1), Err(Wrong::Missing(_))));
        let half = whole.replacen("1 0,-5\n", "", 1);
        assert!(matches!(judge(&half, 1), Err(Wrong::Missing(_))));
        let twice = whole.clone() + "1 7,-5\n2 7,5\n";
        assert!(matches!(judge(&twice, 1), Err(Wrong::Ever(_))));
        assert_eq!(judge(&(whole.clone() + &whole), 2), Ok(()));
    }
}
