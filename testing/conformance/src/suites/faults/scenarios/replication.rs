//! Scenarios for replica placement, the ISR and the durability of acknowledged records.

use std::collections::BTreeMap;
use std::thread::sleep;

use super::*;
use crate::harness::cluster::{Admin, NewTopic};

pub(super) fn cases() -> Vec<FaultCase> {
    vec![
        scenario(
            "even-placement",
            "Leaders and replicas are spread evenly over brokers, and each partition over racks",
            even_placement,
        )
        .with_sabotage("all partitions are assigned to the same brokers"),
        scenario(
            "isr-shrinks-and-expands",
            "A paused or killed follower leaves the ISR while writes continue, and rejoins later",
            isr_shrinks_and_expands,
        )
        .with_sabotage("the killed follower is not restarted"),
        scenario(
            "below-min-isr",
            "Below `min.insync.replicas`, `acks=all` writes are rejected and nothing is appended",
            below_min_isr,
        )
        .with_sabotage("min.insync.replicas=1"),
        scenario(
            "partitioned-leader",
            "`acks=1` writes to a partitioned leader are never visible, and are truncated later",
            partitioned_leader,
        )
        .with_sabotage("the leader is not partitioned"),
        scenario(
            "acks",
            "`acks=0` and `acks=1` lose records that only the leader has; `acks=all` loses none",
            acks_durability,
        )
        .with_sabotage("the `acks=all` records are sent with `acks=1`"),
        scenario(
            "endless-retries",
            "With `acks=all` and retries, records are stored once and in order while leaders die",
            endless_retries,
        )
        .with_sabotage("acks=0"),
    ]
}

const INITIAL_RECORDS: Records = records("before-", 100);

fn even_placement(context: &Context<'_>) -> Result<String, Failure> {
    let cluster = context.start_with_racks(Layout::separate(4, 1), |id| id % 2)?;
    let manual = NewTopic::with_assignment(TOPIC, &[[0, 1].as_slice(); 24]);
    cluster
        .admin()
        .create_topic(&context.unless_sabotaged(NewTopic::auto_assigned(TOPIC, 24, 2), manual))?;
    let (mut leaders, mut replicas) = (BTreeMap::new(), BTreeMap::new());
    for partition in cluster.admin().topic(TOPIC)?.partitions {
        let ids = &partition.replicas;
        *leaders.entry(partition.leader).or_insert(0) += 1;
        for id in ids {
            *replicas.entry(*id).or_insert(0) += 1;
        }
        let spans_racks = ids.iter().any(|id| id % 2 != ids[0] % 2);
        ensure(spans_racks, format!("the replicas {ids:?} share a rack"))?;
    }
    let is_even = |counts: &BTreeMap<i32, i32>, expected: i32| {
        counts.len() == 4 && counts.values().all(|count| (count - expected).abs() <= 1)
    };
    let summary = format!("leaders {leaders:?}, replicas {replicas:?}");
    ensure(is_even(&leaders, 6) && is_even(&replicas, 12), &summary)?;
    Ok(summary)
}

fn isr_shrinks_and_expands(context: &Context<'_>) -> Result<String, Failure> {
    let mut cluster = context.start(three_brokers())?;
    cluster
        .admin()
        .create_topic(&NewTopic::with_assignment(TOPIC, &[&[0, 1, 2]]))?;
    let mut producer = context.start_producer(&cluster, TOPIC, "all")?;
    producer.wait_for_acks(100)?;
    cluster.node(1)?.pause()?;
    wait_for_isr(&cluster, &[0, 2])?;
    producer.wait_for_acks(100)?;
    cluster.node(1)?.resume()?;
    wait_for_isr(&cluster, &[0, 1, 2])?;
    cluster.node(2)?.kill();
    wait_for_isr(&cluster, &[0, 1])?;
    producer.wait_for_acks(100)?;
    if !context.sabotaged {
        cluster.node(2)?.start()?;
    }
    wait_for_isr(&cluster, &[0, 1, 2])?;
    let log = producer.finish()?;
    let bytes = wait_for_replication(&mut cluster)?;
    log.check_no_errors()?;
    Ok(format!(
        "{} writes, {bytes} bytes on each replica",
        log.acks.len()
    ))
}

fn below_min_isr(context: &Context<'_>) -> Result<String, Failure> {
    let mut cluster = context.start(three_brokers())?;
    let topic = NewTopic::with_assignment(TOPIC, &[&[0, 1, 2]]);
    cluster.admin().create_topic(
        &topic.with_config("min.insync.replicas", context.unless_sabotaged("2", "1")),
    )?;
    let leader = cluster.node(0)?.bootstrap();
    context.produce(&leader, INITIAL_RECORDS)?;
    cluster.node(1)?.kill();
    cluster.node(2)?.kill();
    wait_for_isr(&cluster, &[0])?;
    let log = cluster.node(0)?.log_bytes(TOPIC, 0)?;
    let Err(error) = context.produce(&leader, records("rejected-", 10).timeout_ms(3000)) else {
        return Err("the write was acknowledged".to_owned());
    };
    ensure(
        cluster.node(0)?.log_bytes(TOPIC, 0)? == log,
        "the leader appended a rejected write",
    )?;
    context.expect_records(&leader, &[INITIAL_RECORDS])?;
    start_nodes(&mut cluster, &[1, 2])?;
    wait_for_isr(&cluster, &[0, 1, 2])?;
    let after = records("after-", 10);
    context.produce(&leader, after)?;
    context.expect_records(&leader, &[INITIAL_RECORDS, after])?;
    Ok(format!(
        "rejected ({error:.120}); the log stayed at {} bytes",
        log.len()
    ))
}

fn partitioned_leader(context: &Context<'_>) -> Result<String, Failure> {
    let mut cluster = context.start_with_controller(three_brokers().networked(), 1)?;
    create_topic(&cluster)?;
    let (old_leader, majority) = (cluster.node(0)?.bootstrap(), cluster.node(1)?.bootstrap());
    context.produce(&old_leader, INITIAL_RECORDS)?;
    if !context.sabotaged {
        let mut nodes = [cluster.brokers(), cluster.controllers()].concat();
        nodes.sort_unstable();
        nodes.dedup();
        for peer in nodes.into_iter().filter(|id| *id != 0) {
            cluster.disconnect(0, peer)?;
        }
    }
    let produce_invisible_records = || {
        context.produce(&old_leader, records("uncommitted-", 50).acks("1"))?;
        context.expect_records(&old_leader, &[INITIAL_RECORDS])
    };
    produce_invisible_records()?;
    let admin = Admin::from_addresses(vec![majority.clone()]);
    let view = admin.wait_for_partition(TOPIC, TIMEOUT, "a new leader", |view| view.leader > 0)?;
    produce_invisible_records()?;
    let after = records("after-", 50);
    context.produce(&majority, after)?;
    cluster.heal()?;
    wait_for_replication(&mut cluster)?;
    context.wait_for_records(&cluster, &[INITIAL_RECORDS, after])?;
    Ok(format!(
        "100 records truncated; {} leads at epoch {}",
        view.leader, view.leader_epoch
    ))
}

fn acks_durability(context: &Context<'_>) -> Result<String, Failure> {
    // The paused followers must still be unfenced and in the ISR when the leader dies.
    let layout = three_brokers()
        .with_setting("broker.session.timeout.ms=12000")
        .with_setting("replica.lag.time.max.ms=30000");
    let mut cluster = context.start(layout)?;
    create_topic(&cluster)?;
    let leader = cluster.node(0)?.bootstrap();
    context.produce(&leader, INITIAL_RECORDS)?;
    cluster.node(1)?.pause()?;
    cluster.node(2)?.pause()?;
    let batch = |prefix, acks| records(prefix, 20).acks(acks).timeout_ms(1500);
    // The first two batches complete the fetch requests that the followers have already sent.
    for (prefix, acks) in [
        ("filler-a-", "1"),
        ("filler-b-", "1"),
        ("zero-", "0"),
        ("one-", "1"),
    ] {
        context.produce(&leader, batch(prefix, acks))?;
    }
    let mut durable = vec![INITIAL_RECORDS];
    let last = batch("all-", context.unless_sabotaged("all", "1"));
    durable.extend(context.produce(&leader, last).map(|()| last));
    cluster.node(0)?.kill();
    cluster.node(1)?.resume()?;
    cluster.node(2)?.resume()?;
    let view = wait_for(&cluster, "a new leader", |view| view.leader > 0)?;
    cluster.node(0)?.start()?;
    wait_for_isr(&cluster, &[0, 1, 2])?;
    let mut consumed = context.consume(&cluster.bootstrap())?;
    let count = |prefix| {
        consumed
            .iter()
            .filter(|line| line.starts_with(prefix))
            .count()
    };
    let survivors = count("zero-") + count("one-");
    let durable = record_values(&durable);
    consumed.retain(|line| durable.contains(line));
    ensure_same(&consumed, &durable)?;
    ensure(
        survivors == 0,
        format!("{survivors} records outlived their only replica"),
    )?;
    Ok(format!(
        "leader {} has all {} `acks=all` records and lost the other 40",
        view.leader,
        durable.len()
    ))
}

fn endless_retries(context: &Context<'_>) -> Result<String, Failure> {
    let mut cluster = context.start(three_brokers())?;
    create_topic(&cluster)?;
    let mut producer =
        context.start_producer(&cluster, TOPIC, context.unless_sabotaged("all", "0"))?;
    producer.wait_for_acks(200)?;
    for _ in 0..3 {
        let leader = cluster.admin().partition(TOPIC)?.leader;
        // The pause ensures that requests are in flight when the leader dies.
        cluster.node(leader)?.pause()?;
        sleep(Duration::from_millis(200));
        cluster.node(leader)?.kill();
        producer.wait_for_acks(200)?;
        sleep(Duration::from_millis(200));
        cluster.node(leader)?.start()?;
        wait_for_isr(&cluster, &[0, 1, 2])?;
    }
    producer.wait_for_acks(200)?;
    let log = producer.finish()?;
    log.check_exactly_once(&context.consume_numbers(&cluster.bootstrap())?)?;
    log.check_no_errors()?;
    Ok(format!(
        "{} records acknowledged while three leaders were killed",
        log.acks.len()
    ))
}
