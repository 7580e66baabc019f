//! Scenarios for clusters on ZooKeeper, most of which inspect or change znodes.

use std::time::Instant;

use super::super::fixture::assign_roles;
use super::super::plan::Role;
use super::*;
use crate::harness::cluster::NewTopic;

pub(super) fn cases() -> Vec<FaultCase> {
    let cases = [
        scenario(
            "zk-leader-killed",
            "`acks=all` writes continue without loss after the leader is killed",
            leader_killed,
        )
        .with_sabotage("the leader is the only replica"),
        scenario(
            "zk-controller-znode",
            "Deleting `/controller` elects a controller at the next epoch",
            controller_znode_deleted,
        )
        .with_sabotage("the znode is not deleted"),
        scenario(
            "zk-older-epoch",
            "One command continues after `/controller_epoch` has gone back, even on a broker that \
             has missed elections",
            older_epoch,
        )
        .with_sabotage("the command is not run"),
        scenario(
            "zk-state-znode",
            "A partition's `state` znode follows its leader and its ISR",
            state_znode,
        )
        .with_sabotage("the leader is not killed"),
        scenario(
            "zk-session-expires",
            "A broker is fenced when its ZooKeeper session expires, long before its heartbeats \
             time out",
            session_expires,
        )
        .with_sabotage("the session does not expire"),
    ];
    cases.map(|case| case.only_on(Store::Zookeeper)).into()
}

/// Returns a znode's data: the last line of the shell's output that is JSON or a number.
fn read_znode(cluster: &mut Cluster, path: &str) -> Result<String, Failure> {
    let output = cluster.zookeeper()?.shell(&["get", path])?;
    let is_data = |line: &&str| line.starts_with('{') || line.parse::<i64>().is_ok();
    let data = output.lines().rev().find(is_data).map(str::to_owned);
    data.ok_or_else(|| format!("cannot read {path}: {output}"))
}

fn leader_killed(context: &Context<'_>) -> Result<String, Failure> {
    let mut cluster = context.start(Layout::combined(3))?;
    let replicas: &[i32] = context.unless_sabotaged(&[1, 2, 0], &[1]);
    cluster
        .admin()
        .create_topic(&NewTopic::with_assignment(TOPIC, &[replicas]))?;
    let (before, after) = (records("before-", 1000), records("after-", 1000));
    context.produce(&cluster.bootstrap(), before)?;
    cluster.node(1)?.kill();
    let start = Instant::now();
    context.produce(&cluster.bootstrap(), after.timeout_ms(15_000))?;
    let elapsed_ms = start.elapsed().as_millis();
    context.expect_records(&cluster.bootstrap(), &[before, after])?;
    Ok(format!("1000 records took {elapsed_ms} ms after the kill"))
}

fn controller_znode_deleted(context: &Context<'_>) -> Result<String, Failure> {
    let read_epoch = |cluster: &mut Cluster| -> Result<i64, Failure> {
        let text = read_znode(cluster, "/controller_epoch")?;
        text.parse()
            .map_err(|_| format!("invalid controller epoch: {text}"))
    };
    let mut cluster = context.start(Layout::combined(3))?;
    let before = read_epoch(&mut cluster)?;
    if !context.sabotaged {
        cluster.zookeeper()?.shell(&["delete", "/controller"])?;
    }
    let after = until(Duration::from_secs(10), "the epoch changes", || {
        Ok(Some(read_epoch(&mut cluster)?).filter(|epoch| *epoch != before))
    })?;
    let summary = format!("epoch {before} became {after}");
    ensure(after == before + 1, &summary)?;
    cluster.wait_until_formed()?;
    cluster
        .admin()
        .create_topic(&NewTopic::auto_assigned("after", 1, 3))?;
    Ok(summary)
}

fn older_epoch(context: &Context<'_>) -> Result<String, Failure> {
    let mut cluster = context.start(Layout::combined(3))?;
    let first = cluster.active_controller()?;
    for _ in 0..2 {
        let stopped = cluster.active_controller()?;
        cluster.node(stopped)?.stop()?;
        until(TIMEOUT, "another controller is active", || {
            Ok(Some(cluster.active_controller()?).filter(|id| *id != stopped))
        })?;
    }
    let last = cluster.active_controller()?;
    cluster.node(last)?.stop()?;
    cluster
        .zookeeper()?
        .shell(&["set", "/controller_epoch", "0"])?;
    if !context.sabotaged {
        let file = cluster.node(first)?.properties_path().display().to_string();
        let command = ["cluster", "declare-restore", &file, "--zookeeper-only"];
        let own_id = read_znode(&mut cluster, "/cluster/id")?;
        for (id, is_own) in [(r#"{"version":"1","id":"other"}"#, false), (&own_id, true)] {
            cluster.zookeeper()?.shell(&["set", "/cluster/id", id])?;
            let result = cluster.run_command(&command)?.require_success();
            ensure(
                result.is_ok() == is_own,
                format!("with {id}: {:?}", result.err()),
            )?;
        }
        // The command also replaces a lost epoch.
        cluster
            .zookeeper()?
            .shell(&["delete", "/controller_epoch"])?;
        cluster.run_command(&command)?.require_success()?;
    }
    cluster.node(last)?.spawn()?;
    until(TIMEOUT, "the last controller is active again", || {
        Ok(Some(cluster.active_controller()?).filter(|id| *id == last))
    })?;
    let epoch = read_znode(&mut cluster, "/controller_epoch")?;
    Ok(format!("broker {last} was elected in epoch {epoch}"))
}

fn state_znode(context: &Context<'_>) -> Result<String, Failure> {
    /// Returns the leader and the sorted ISR in the test partition's `state` znode.
    fn read_state(cluster: &mut Cluster) -> Result<(i32, Vec<i32>), Failure> {
        let text = read_znode(
            cluster,
            &format!("/brokers/topics/{TOPIC}/partitions/0/state"),
        )?;
        let parse = || -> serde_json::Result<(i32, Vec<i32>)> {
            let mut state: serde_json::Value = serde_json::from_str(&text)?;
            let leader = serde_json::from_value(state["leader"].take())?;
            Ok((leader, serde_json::from_value(state["isr"].take())?))
        };
        let (leader, mut isr) = parse().map_err(|error| format!("{error}: {text}"))?;
        isr.sort_unstable();
        Ok((leader, isr))
    }
    let wait_for_leader = |cluster: &mut Cluster, expected| {
        until(
            TIMEOUT,
            &format!("the znode names leader {expected}"),
            || read_state(cluster).map(|(leader, isr)| (leader == expected).then_some(isr)),
        )
    };
    let mut cluster = context.start(Layout::combined(3))?;
    let replicas = assign_roles(&cluster, Role::Other)?;
    cluster
        .admin()
        .create_topic(&NewTopic::with_assignment(TOPIC, &[&replicas]))?;
    wait_for_leader(&mut cluster, replicas[0])?;
    if !context.sabotaged {
        cluster.node(replicas[0])?.kill();
    }
    let isr = wait_for_leader(&mut cluster, replicas[1])?;
    let mut survivors = replicas[1..].to_vec();
    survivors.sort_unstable();
    ensure(
        isr == survivors,
        format!("the ISR is {isr:?} instead of {survivors:?}"),
    )?;
    cluster.node(replicas[0])?.start()?;
    until(TIMEOUT, "the ISR expands", || {
        read_state(&mut cluster).map(|(_, isr)| (isr.len() == 3).then_some(()))
    })?;
    Ok(format!(
        "leader {} took over; the ISR shrank to {isr:?} and expanded",
        replicas[1]
    ))
}

fn session_expires(context: &Context<'_>) -> Result<String, Failure> {
    let layout = Layout::combined(3)
        .with_setting("broker.session.timeout.ms=60000")
        .with_setting("zookeeper.session.timeout.ms=4000")
        .with_setting("highwater.fence.on.refused=false");
    let mut cluster = context.start(layout)?;
    let brokers = assign_roles(&cluster, Role::Follower)?;
    let (paused, controller) = (brokers[0], brokers[1]);
    cluster
        .admin()
        .create_topic(&NewTopic::with_assignment(TOPIC, &[&[paused, controller]]))?;
    let start = Instant::now();
    if !context.sabotaged {
        cluster.node(paused)?.pause()?;
    }
    until(Duration::from_secs(20), "the broker is fenced", || {
        Ok((!cluster.admin().brokers()?.contains(&paused)).then_some(()))
    })?;
    let elapsed_ms = start.elapsed().as_millis();
    let leader = cluster.admin().partition(TOPIC)?.leader;
    ensure(
        leader == controller,
        format!("the leader is {leader} instead of {controller}"),
    )?;
    cluster.node(paused)?.resume()?;
    cluster.wait_until_formed()?;
    Ok(format!(
        "fenced after {elapsed_ms} ms, with a heartbeat timeout of 60 s"
    ))
}
