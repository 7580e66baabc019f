//! Scripted scenarios. Each checks one replication or failover guarantee with kcat or franz-go, and
//! must fail when it is rerun with a deliberate defect (its "sabotage").

mod consumers;
mod controllers;
mod elections;
mod replication;
mod zookeeper;

use std::time::Duration;

use super::fixture::{durable_topic, wait_for_identical_replicas, with_short_timeouts};
use super::{CaseGroup, Context, FaultCase, startup_failure};
use crate::Failure;
use crate::clients::producer::PacedProducer;
use crate::clients::require;
use crate::harness::cluster::{Cluster, Layout, PartitionView, Store, until};
use crate::harness::process::{Output, Run};

const GROUP: CaseGroup = CaseGroup {
    name: "guarantees",
    description: "Each scenario checks one guarantee. It then runs again with a deliberate \
                  defect, and must fail.",
    is_benchmark: false,
    supports_security: false,
};

const TOPIC: &str = "t";
/// Maximum time for an election, an ISR change or a similar transition.
const TIMEOUT: Duration = Duration::from_secs(30);

pub(super) fn cases() -> Vec<FaultCase> {
    let modules = [
        controllers::cases(),
        replication::cases(),
        elections::cases(),
        consumers::cases(),
        zookeeper::cases(),
    ];
    modules.into_iter().flatten().collect()
}

fn scenario(
    name: &str,
    guarantee: &str,
    run: fn(&Context<'_>) -> Result<String, Failure>,
) -> FaultCase {
    FaultCase::new(GROUP, name, guarantee, run)
}

/// Records with the values `{prefix}0`, `{prefix}1` and so on, and how to produce them.
#[derive(Clone, Copy)]
struct Records {
    prefix: &'static str,
    count: usize,
    acks: &'static str,
    timeout_ms: u128,
}

/// Returns records that are produced with `acks=all` and enough time for an election.
const fn records(prefix: &'static str, count: usize) -> Records {
    Records {
        prefix,
        count,
        acks: "all",
        timeout_ms: TIMEOUT.as_millis(),
    }
}

impl Records {
    fn acks(self, acks: &'static str) -> Self {
        Self { acks, ..self }
    }

    fn timeout_ms(self, timeout_ms: u128) -> Self {
        Self { timeout_ms, ..self }
    }
}

fn record_values(batches: &[Records]) -> Vec<String> {
    let values =
        |batch: Records| (0..batch.count).map(move |index| format!("{}{index}", batch.prefix));
    batches.iter().copied().flat_map(values).collect()
}

fn output_lines(output: &Output) -> Vec<String> {
    output.text().lines().map(str::to_owned).collect()
}

/// Fails with `message` unless `condition` holds.
fn ensure(condition: bool, message: impl Into<Failure>) -> Result<(), Failure> {
    if condition {
        Ok(())
    } else {
        Err(message.into())
    }
}

fn ensure_same(actual: &[String], expected: &[String]) -> Result<(), Failure> {
    let pairs = actual.iter().zip(expected);
    let index = pairs
        .take_while(|(actual, expected)| actual == expected)
        .count();
    let message = format!(
        "read {} records, expected {}; record {index} is {:?} instead of {:?}",
        actual.len(),
        expected.len(),
        actual.get(index),
        expected.get(index)
    );
    ensure(actual == expected, message)
}

/// Waits until the test topic's first partition satisfies `predicate`.
fn wait_for(
    cluster: &Cluster,
    condition: &str,
    predicate: impl Fn(&PartitionView) -> bool,
) -> Result<PartitionView, Failure> {
    cluster
        .admin()
        .wait_for_partition(TOPIC, TIMEOUT, condition, predicate)
}

fn wait_for_isr(cluster: &Cluster, isr: &[i32]) -> Result<(), Failure> {
    wait_for(cluster, &format!("the ISR is {isr:?}"), |view| {
        view.isr == isr
    })
    .map(drop)
}

fn wait_for_replication(cluster: &mut Cluster) -> Result<u64, Failure> {
    wait_for_identical_replicas(cluster, TOPIC, TIMEOUT)
}

fn start_nodes(cluster: &mut Cluster, ids: &[i32]) -> Result<(), Failure> {
    ids.iter().try_for_each(|id| cluster.node(*id)?.start())
}

/// Creates the test topic with the replicas 0, 1 and 2 and `min.insync.replicas=2`.
fn create_topic(cluster: &Cluster) -> Result<(), Failure> {
    cluster
        .admin()
        .create_topic(&durable_topic(TOPIC, &[&[0, 1, 2]]))
}

/// Returns three brokers with a separate controller.
fn three_brokers() -> Layout {
    Layout::separate(3, 1)
}

impl Context<'_> {
    /// Returns `sabotaged` in a sabotaged run and `normal` otherwise.
    fn unless_sabotaged<T>(&self, normal: T, sabotaged: T) -> T {
        if self.sabotaged { sabotaged } else { normal }
    }

    fn start(&self, layout: Layout) -> Result<Cluster, Failure> {
        self.start_cluster(with_short_timeouts(layout))
    }

    fn start_with_racks(
        &self,
        layout: Layout,
        rack_of: fn(i32) -> i32,
    ) -> Result<Cluster, Failure> {
        let mut cluster = self.prepare_cluster(with_short_timeouts(layout))?;
        for id in cluster.brokers() {
            cluster
                .node(id)?
                .append_setting(&format!("broker.rack=rack-{}", rack_of(id)))?;
        }
        cluster.launch().map_err(startup_failure)?;
        Ok(cluster)
    }

    /// Starts a cluster. On ZooKeeper, broker `id` starts first and becomes the active controller.
    fn start_with_controller(&self, layout: Layout, id: i32) -> Result<Cluster, Failure> {
        if self.store == Store::Quorum {
            return self.start(layout);
        }
        let mut cluster = self.prepare_cluster(with_short_timeouts(layout))?;
        cluster.node(id)?.start().map_err(startup_failure)?;
        until(TIMEOUT, "the first broker is the active controller", || {
            Ok((cluster.active_controller()? == id).then_some(()))
        })
        .map_err(startup_failure)?;
        let mut others = cluster.brokers();
        others.retain(|other| *other != id);
        start_nodes(&mut cluster, &others).map_err(startup_failure)?;
        cluster.wait_until_formed().map_err(startup_failure)?;
        Ok(cluster)
    }

    fn kcat(&self, bootstrap: &str, settings: &[&str]) -> Result<Run, Failure> {
        let run = require(&self.clients.kcat)?.run(bootstrap);
        let settings = settings.iter().chain(&["reconnect.backoff.max.ms=200"]);
        Ok(run.args(settings.flat_map(|setting| ["-X", setting])))
    }

    /// Produces to the test topic's first partition. Fails unless all records are acknowledged.
    fn produce(&self, bootstrap: &str, records: Records) -> Result<(), Failure> {
        let timeout = format!("message.timeout.ms={}", records.timeout_ms);
        let kcat = self.kcat(bootstrap, &[&timeout, &format!("acks={}", records.acks)])?;
        let input = record_values(&[records]).join("\n") + "\n";
        kcat.args(["-P", "-t", TOPIC, "-p", "0"])
            .stdin(input)
            .output()?
            .require_success()
            .map(drop)
    }

    /// Returns a command that reads the test topic's first partition to its end.
    fn consumer(&self, bootstrap: &str, settings: &[&str]) -> Result<Run, Failure> {
        let args = ["-C", "-t", TOPIC, "-p", "0", "-o", "beginning", "-e", "-q"];
        Ok(self
            .kcat(bootstrap, settings)?
            .args(args)
            .timeout_seconds(30))
    }

    fn consume(&self, bootstrap: &str) -> Result<Vec<String>, Failure> {
        let output = self.consumer(bootstrap, &[])?.output()?.require_success()?;
        Ok(output_lines(&output))
    }

    /// Returns the sequence numbers that a [`PacedProducer`] has written to the topic `t`.
    pub(super) fn consume_numbers(&self, bootstrap: &str) -> Result<Vec<u64>, Failure> {
        Ok(self
            .consume(bootstrap)?
            .iter()
            .filter_map(|line| line.parse().ok())
            .collect())
    }

    /// Checks that a consumer reads exactly the `expected` records.
    fn expect_records(&self, bootstrap: &str, expected: &[Records]) -> Result<(), Failure> {
        ensure_same(&self.consume(bootstrap)?, &record_values(expected))
    }

    fn wait_for_records(&self, cluster: &Cluster, expected: &[Records]) -> Result<(), Failure> {
        until(TIMEOUT, "a consumer reads the expected records", || {
            self.expect_records(&cluster.bootstrap(), expected)
                .map(Some)
        })
    }

    /// Starts a franz-go producer that writes a record every 2 ms and retries forever.
    fn start_producer(
        &self,
        cluster: &Cluster,
        topic: &str,
        acks: &str,
    ) -> Result<PacedProducer, Failure> {
        let args = [
            "ride",
            &cluster.bootstrap(),
            topic,
            "2000",
            "patient",
            "produce",
            acks,
        ];
        let log = cluster.dir().join(format!("producer-{topic}.log"));
        PacedProducer::start(require(&self.clients.go)?.run().args(args), &log)
    }
}
