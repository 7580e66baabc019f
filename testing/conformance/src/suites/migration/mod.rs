//! Moves real clusters between Kafka 3.9, ZooKeeper, the quorum and Kafka 4.4.

mod contents;

use std::time::Duration;

use super::voters::load::Load;
use super::voters::with_cluster;
use crate::Failure;
use crate::harness::brokers::BrokerKind;
use crate::harness::cluster::{Cluster, Layout, until};
use crate::report::Outcome;
use crate::tools::{GoClient, Java};
use contents::Contents;

const TIMEOUT: Duration = Duration::from_secs(120);
const SETTINGS: [&str; 2] = [
    "authorizer.class.name=kafka.security.authorizer.AclAuthorizer",
    "super.users=User:ANONYMOUS",
];

/// The programs that the checks run.
#[derive(Debug)]
pub struct Programs {
    pub highwater: BrokerKind,
    pub kafka_3: Java,
    pub kafka_4: Java,
    pub go: GoClient,
}

#[must_use]
pub fn run(programs: &Programs) -> Vec<Outcome> {
    let check = |steps: fn(&Programs, &mut Cluster, &mut Contents) -> Result<(), Failure>| {
        let mut layout = Layout::in_zookeeper(3, 1);
        layout.settings.extend(SETTINGS.map(str::to_owned));
        let kafka = BrokerKind::Kafka(programs.kafka_3.clone());
        with_cluster(Cluster::prepare(&kafka, &layout)?, |cluster| {
            launch_on_zookeeper(cluster)?;
            let mut contents = Contents::create(cluster)?;
            switch_product(cluster, &["import-zookeeper"], &programs.highwater)?;
            contents.check_and_extend(cluster)?;
            steps(programs, cluster, &mut contents)
        })
    };
    vec![
        Outcome::of(
            "migration: Kafka 3.9 to Highwater and back, twice",
            check(return_to_kafka_3),
        ),
        Outcome::of(
            "migration: Kafka 3.9 to ZooKeeper, the quorum and Kafka 4.4",
            check(continue_to_kafka_4),
        ),
    ]
}

fn return_to_kafka_3(
    programs: &Programs,
    cluster: &mut Cluster,
    contents: &mut Contents,
) -> Result<(), Failure> {
    let kafka = BrokerKind::Kafka(programs.kafka_3.clone());
    let (export, import) = ("export-zookeeper", "import-zookeeper");
    for (commands, kind) in [
        (&[export, import][..], &programs.highwater),
        (&[export], &kafka),
        (&[import], &programs.highwater),
        (&[export], &kafka),
    ] {
        switch_product(cluster, commands, kind)?;
        contents.check_and_extend(cluster)?;
    }
    Ok(())
}

/// Migrates, rolls back, migrates again and finalizes under load. Then starts Kafka 4.4.
fn continue_to_kafka_4(
    programs: &Programs,
    cluster: &mut Cluster,
    contents: &mut Contents,
) -> Result<(), Failure> {
    let load = Load::start(cluster, &programs.go)?;
    for conclusion in ["--rollback", "--finalize"] {
        cluster.start_migration_quorum()?;
        until(TIMEOUT, "the dry run passes", || {
            migrate(cluster, &["--dry-run"]).map(Some)
        })?;
        for arguments in [&[][..], &[conclusion]] {
            migrate(cluster, arguments)?;
            check_store(cluster, arguments == ["--rollback"])?;
            contents.check_and_extend(cluster)?;
        }
    }
    let nodes = cluster.configure_for_quorum()?;
    for id in &nodes {
        cluster.node(*id)?.stop()?;
        cluster.node(*id)?.start()?;
        contents::wait_until_in_sync(cluster)?;
    }
    cluster.stop_zookeeper();
    contents.check_and_extend(cluster)?;
    load.finish(cluster)?;
    for id in nodes.iter().rev() {
        cluster.node(*id)?.stop()?;
    }
    cluster.set_kind(&BrokerKind::Kafka(programs.kafka_4.clone()));
    cluster.launch()?;
    contents.check_and_extend(cluster)
}

fn check_store(cluster: &Cluster, is_zookeeper: bool) -> Result<(), Failure> {
    until(TIMEOUT, "`cluster describe` names the store", || {
        let text = cluster
            .run_command(&["cluster", "describe"])?
            .require_success()?
            .text();
        Ok((text.contains("ZooKeeper") == is_zookeeper).then_some(()))
    })
}

fn migrate(cluster: &mut Cluster, more: &[&str]) -> Result<(), Failure> {
    let file = cluster.node(0)?.properties_path().display().to_string();
    let arguments = [&["cluster", "migrate-to-quorum", &file], more].concat();
    cluster.run_command(&arguments)?.require_success().map(drop)
}

/// Stops all brokers, runs `commands` for each of them as if on its own machine, and starts `kind`.
fn switch_product(
    cluster: &mut Cluster,
    commands: &[&str],
    kind: &BrokerKind,
) -> Result<(), Failure> {
    for id in cluster.brokers() {
        cluster.node(id)?.stop()?;
    }
    for command in commands {
        for id in cluster.brokers() {
            let file = cluster.node(id)?.properties_path().display().to_string();
            cluster
                .run_command(&["cluster", command, &file])?
                .require_success()?;
        }
    }
    cluster.set_kind(kind);
    launch_on_zookeeper(cluster)
}

/// Starts the brokers so that the first is the controller. Highwater's commands prefer that broker,
/// and Kafka 3 does not forward their requests.
fn launch_on_zookeeper(cluster: &mut Cluster) -> Result<(), Failure> {
    cluster.node(0)?.start()?;
    until(TIMEOUT, "a controller is elected", || {
        cluster.admin().controller().map(Some)
    })?;
    for id in [1, 2] {
        cluster.node(id)?.spawn()?;
    }
    cluster.wait_until_formed()
}
