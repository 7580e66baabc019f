//! Scenarios for leader elections, mostly after all replicas of a partition have failed.

use super::*;
use crate::harness::brokers::BrokerKind;
use crate::harness::cluster::{NewTopic, check_repeatedly};

pub(super) fn cases() -> Vec<FaultCase> {
    vec![
        scenario(
            "stale-replica-waits",
            "A replica outside the ISR and the ELR is not elected, even if it returns first",
            stale_replica_waits,
        )
        .with_sabotage("unclean.leader.election.enable=true"),
        scenario(
            "power-loss",
            "After all replicas lose power, elections wait for the last leader, and its loss is \
             reported",
            power_loss,
        )
        .with_sabotage("the brokers shut down cleanly"),
        scenario(
            "unclean-election",
            "An unclean election picks the first replica to return, and the loss is reported",
            unclean_election,
        )
        .with_sabotage("unclean.leader.election.enable=false"),
        scenario(
            "preferred-leader",
            "The preferred leader is elected automatically after it returns",
            preferred_leader,
        )
        .with_sabotage("auto.leader.rebalance.enable=false"),
    ]
}

const FIRST_RECORDS: Records = records("first-", 50);
const SECOND_RECORDS: Records = records("second-", 50);

/// Returns a cluster in which only broker 2 runs. That broker has [`FIRST_RECORDS`] but lacks
/// [`SECOND_RECORDS`].
fn cluster_with_stale_replica(
    context: &Context<'_>,
    unclean_election: &str,
) -> Result<Cluster, Failure> {
    let mut cluster = context.start(three_brokers())?;
    let topic = durable_topic(TOPIC, &[&[0, 1, 2]]);
    cluster
        .admin()
        .create_topic(&topic.with_config("unclean.leader.election.enable", unclean_election))?;
    context.produce(&cluster.bootstrap(), FIRST_RECORDS)?;
    cluster.node(2)?.kill();
    wait_for_isr(&cluster, &[0, 1])?;
    context.produce(&cluster.bootstrap(), SECOND_RECORDS)?;
    // After a clean shutdown, both products assume that a replica has lost no records.
    cluster.node(1)?.stop()?;
    cluster.node(0)?.stop()?;
    cluster.node(2)?.start()?;
    Ok(cluster)
}

fn ensure_stays_leaderless(cluster: &Cluster) -> Result<(), Failure> {
    check_repeatedly(Duration::from_secs(6), || {
        let leader = cluster.admin().partition(TOPIC)?.leader;
        ensure(
            leader == -1,
            format!("broker {leader} was elected, but may lack records"),
        )
    })
}

fn stale_replica_waits(context: &Context<'_>) -> Result<String, Failure> {
    let mut cluster =
        cluster_with_stale_replica(context, context.unless_sabotaged("false", "true"))?;
    let offline = wait_for(&cluster, "the partition is offline", |view| {
        view.leader == -1 || (context.sabotaged && view.leader == 2)
    })?;
    ensure_stays_leaderless(&cluster)?;
    start_nodes(&mut cluster, &[1, 0])?;
    let leader = wait_for(&cluster, "a leader is elected", |view| view.leader >= 0)?.leader;
    ensure(
        leader != 2,
        "broker 2 was elected, but lacks 50 acknowledged records",
    )?;
    wait_for_replication(&mut cluster)?;
    context.wait_for_records(&cluster, &[FIRST_RECORDS, SECOND_RECORDS])?;
    Ok(format!(
        "offline with ISR {:?} and ELR {:?}, then led by {leader}",
        offline.isr, offline.elr
    ))
}

/// Kills brokers 2, 1 and 0 in this order, each with all records, then simulates a torn write at
/// the end of broker 0's log.
fn power_loss(context: &Context<'_>) -> Result<String, Failure> {
    let mut cluster = context.start(three_brokers())?;
    create_topic(&cluster)?;
    context.produce(&cluster.bootstrap(), FIRST_RECORDS)?;
    context.produce(&cluster.bootstrap(), SECOND_RECORDS)?;
    wait_for_replication(&mut cluster)?;
    for id in [2, 1, 0] {
        if context.sabotaged {
            cluster.node(id)?.stop()?;
        } else {
            cluster.node(id)?.kill();
            cluster.node(id)?.simulate_power_loss()?;
        }
        if id > 0 {
            wait_for(&cluster, "the ISR shrinks", |view| {
                !view.isr.contains(&id) && view.leader == 0
            })?;
        }
    }
    if !context.sabotaged {
        cluster.node(0)?.tear_last_batch(TOPIC, 0)?;
    }
    cluster.node(1)?.start()?;
    wait_for(&cluster, "the partition is offline", |view| {
        view.leader == -1
    })?;
    ensure_stays_leaderless(&cluster)?;
    // Highwater would elect broker 1 for its longer log if it were up when broker 0 returns.
    cluster.node(1)?.kill();
    cluster.node(0)?.start()?;
    let leader = wait_for(&cluster, "a leader is elected", |view| view.leader >= 0)?.leader;
    ensure(
        leader == 0,
        format!("broker {leader} was elected instead of the last leader"),
    )?;
    start_nodes(&mut cluster, &[1, 2])?;
    wait_for_replication(&mut cluster)?;
    let (consumed, written) = (
        context.consume(&cluster.bootstrap())?,
        record_values(&[FIRST_RECORDS, SECOND_RECORDS]),
    );
    let count = consumed.len();
    ensure_same(&consumed, written.get(..count).unwrap_or(&written))?;
    ensure(
        (50..100).contains(&count),
        format!("{count} records remain; expected 50 to 99"),
    )?;
    Ok(format!(
        "broker 0 leads with {count} of 100 records{}",
        check_loss_is_reported(&mut cluster)?
    ))
}

fn unclean_election(context: &Context<'_>) -> Result<String, Failure> {
    let mut cluster =
        cluster_with_stale_replica(context, context.unless_sabotaged("true", "false"))?;
    wait_for(&cluster, "broker 2 is elected", |view| view.leader == 2)?;
    start_nodes(&mut cluster, &[1, 0])?;
    wait_for_replication(&mut cluster)?;
    context.wait_for_records(&cluster, &[FIRST_RECORDS])?;
    Ok(format!(
        "broker 2 leads with 50 of 100 records{}",
        check_loss_is_reported(&mut cluster)?
    ))
}

/// Checks that a broker's log and `highwater explain` report lost records. Kafka does neither.
fn check_loss_is_reported(cluster: &mut Cluster) -> Result<String, Failure> {
    let BrokerKind::Highwater(program) = cluster.kind().clone() else {
        return Ok(String::new());
    };
    let mut is_logged = false;
    for id in cluster.brokers() {
        let log = cluster.node(id)?.log_text();
        is_logged |= log.contains("records were lost by an unclean leader election");
    }
    ensure(is_logged, "no broker logged the loss")?;
    let explain =
        Run::new(program).args(["explain", "t-0", "--bootstrap-server", &cluster.bootstrap()]);
    let output = explain
        .timeout_seconds(30)
        .output()?
        .require_success()?
        .text();
    let (_, loss) = output
        .split_once("lost records\n")
        .ok_or_else(|| format!("`explain` does not report the loss: {output}"))?;
    Ok(format!(
        "; lost: {}",
        loss.lines().next().unwrap_or_default().trim()
    ))
}

fn preferred_leader(context: &Context<'_>) -> Result<String, Failure> {
    let layout = three_brokers()
        .with_setting("leader.imbalance.check.interval.seconds=1")
        .with_setting("leader.imbalance.per.broker.percentage=0")
        .with_setting(&format!(
            "auto.leader.rebalance.enable={}",
            !context.sabotaged
        ));
    let mut cluster = context.start(layout)?;
    cluster
        .admin()
        .create_topic(&NewTopic::with_assignment(TOPIC, &[&[0, 1, 2]]))?;
    cluster.node(0)?.kill();
    let interim = wait_for(&cluster, "a new leader", |view| view.leader > 0)?;
    cluster.node(0)?.start()?;
    let last = wait_for(&cluster, "broker 0 leads again", |view| view.leader == 0)?;
    Ok(format!(
        "led by {}, then by 0 at epoch {}",
        interim.leader, last.leader_epoch
    ))
}
