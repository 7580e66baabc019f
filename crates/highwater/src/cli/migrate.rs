//! `highwater cluster migrate-to-quorum`: asks the quorum's leader to start, roll back or finalize
//! a migration from ZooKeeper, and waits for the result.

use std::time::{Duration, Instant};

use metadata_store::{
    Migration, MigrationCommand, MigrationPhase as Phase, MigrationPlan, plan_migration_command,
};
use serde_json::json;

use super::arguments::MigrateCommand;
use super::failure::{FAILED, REJECTED};
use super::output::Output;
use super::zookeeper_client::ZookeeperClient;
use super::zookeeper_tree::{ClusterZnodes, blocked, unreachable};
use super::{Failure, humanize};

const TIMEOUT: Duration = Duration::from_secs(120);
const POLL_INTERVAL: Duration = Duration::from_millis(100);

pub(crate) fn run(arguments: &MigrateCommand, output: &Output) -> Result<(), Failure> {
    let (command, rejection) = match (arguments.rollback, arguments.finalize) {
        (true, _) => (
            MigrationCommand::Rollback,
            "the migration cannot be rolled back",
        ),
        (_, true) => (
            MigrationCommand::Finalize,
            "the migration cannot be finalized",
        ),
        _ => (MigrationCommand::Migrate, "the cluster cannot be migrated"),
    };
    let ClusterZnodes {
        configs,
        mut client,
        tree,
    } = ClusterZnodes::read(std::slice::from_ref(&arguments.file))?;
    let plan = plan_migration_command(&tree, command, &configs[0].cluster_wide_settings());
    let plan = plan.map_err(|reasons| blocked(rejection, &reasons))?;
    let mut state = Migration::find(&tree).map_err(unreachable)?;
    if !arguments.dry_run {
        if let Some(write) = plan.write.clone() {
            client.write(vec![write]).map_err(|reason| {
                let message = format!("the request may not have been submitted: {reason}");
                Failure::new(FAILED, message, "Run the command again.")
            })?;
        }
        let result = wait_until_settled(&mut client)?;
        if !is_fulfilled(command, result.phase) {
            let reason = result
                .error
                .as_deref()
                .unwrap_or("another command has interrupted it");
            let message = format!("{rejection}: {reason}");
            return Err(Failure::new(
                REJECTED,
                message,
                "Correct this and run the command again.",
            ));
        }
        state = Some(result);
    }
    client.close();
    report(&plan, state.map(|it| it.phase), arguments.dry_run, output)
}

fn is_fulfilled(command: MigrationCommand, phase: Phase) -> bool {
    match command {
        MigrationCommand::Migrate => phase != Phase::RolledBack,
        MigrationCommand::Rollback => phase == Phase::RolledBack,
        MigrationCommand::Finalize => phase == Phase::Finalized,
    }
}

/// Waits until the quorum has no request left to carry out.
fn wait_until_settled(client: &mut ZookeeperClient) -> Result<Migration, Failure> {
    let deadline = Instant::now() + TIMEOUT;
    loop {
        let read = client
            .read_znode(Migration::PATH)
            .and_then(|it| Migration::find(&it));
        let progress = match read {
            Ok(Some(it))
                if matches!(
                    it.phase,
                    Phase::OnQuorum | Phase::RolledBack | Phase::Finalized
                ) =>
            {
                return Ok(it);
            }
            Ok(it) => format!(
                "its phase is {}",
                it.map_or("unknown", |it| it.phase.name())
            ),
            Err(reason) => reason,
        };
        if Instant::now() > deadline {
            return Err(Failure::new(
                FAILED,
                format!(
                    "the request is still pending after {} s: {progress}",
                    TIMEOUT.as_secs()
                ),
                "Check that a majority of the controllers runs with \
                 zookeeper.metadata.migration.enable=true, and read their logs. They continue \
                 without this command.",
            ));
        }
        std::thread::sleep(POLL_INTERVAL);
    }
}

fn report(
    plan: &MigrationPlan,
    phase: Option<Phase>,
    dry_run: bool,
    output: &Output,
) -> Result<(), Failure> {
    let controllers = Vec::from_iter(plan.migration.quorum.controllers.keys().map(|id| id.0));
    let mut text = format!("cluster {}", plan.cluster_id);
    let mut value = json!({
        "cluster_id": plan.cluster_id,
        "controllers": controllers,
        "phase": phase.map(Phase::name),
        "dry_run": dry_run,
    });
    if let Some(it) = &plan.summary {
        let counts = [
            (it.topics, "topic", "topics"),
            (it.partitions, "partition", "partitions"),
            (it.acls, "ACL", "acls"),
            (it.users, "SCRAM user", "users"),
            (it.quotas, "quota", "quotas"),
        ];
        counts
            .iter()
            .for_each(|(count, _, key)| value[key] = json!(count));
        let counts = counts.map(|(count, noun, _)| humanize::count(count, noun));
        text.push_str(&format!(": {}", counts.join(", ")));
    }
    text.push_str(&format!(
        "\ncontrollers: {}\n",
        humanize::list(&controllers)
    ));
    text.push_str(&match (phase, dry_run && plan.write.is_some()) {
        (None | Some(Phase::RolledBack), true) => {
            "The cluster can be migrated. Nothing was changed.".to_owned()
        }
        (Some(phase), true) => format!("The phase is {}. Nothing was changed.", phase.name()),
        (Some(Phase::OnQuorum), _) => "The quorum has the metadata. Use --finalize to make this \
            permanent, or --rollback to return to ZooKeeper."
            .to_owned(),
        (Some(Phase::Finalized), _) => "The migration is finalized. Restart each node without its \
            ZooKeeper settings, and then stop ZooKeeper."
            .to_owned(),
        (None | Some(Phase::RolledBack), _) => {
            "ZooKeeper has the metadata. Stop the controllers and delete their data.".to_owned()
        }
        (Some(phase), _) => format!("The phase is {}.", phase.name()),
    });
    output.print_result(&text, &value)
}
