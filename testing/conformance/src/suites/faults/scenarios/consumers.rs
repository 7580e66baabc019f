//! Scenarios for consumers: follower reads, redelivery after a crash, and scaling out.

use std::collections::BTreeSet;
use std::time::Instant;

use super::*;
use crate::clients::Worker;
use crate::harness::cluster::NewTopic;

pub(super) fn cases() -> Vec<FaultCase> {
    const EARLY_COMMIT: &str = "the consumer commits records before processing them";
    vec![
        scenario(
            "follower-reads",
            "A consumer that fetches from a follower never sees records above the high watermark",
            follower_reads,
        )
        .with_sabotage("no replica holds back the high watermark"),
        scenario(
            "redelivery-sync",
            "After a consumer and its coordinator die, only uncommitted records are redelivered",
            |context| redelivery(context, "sync"),
        )
        .with_sabotage(EARLY_COMMIT),
        scenario(
            "redelivery-async",
            "With asynchronous commits, no record is skipped after a consumer and its coordinator \
             die",
            |context| redelivery(context, "async"),
        )
        .with_sabotage(EARLY_COMMIT),
        scenario(
            "backlog",
            "More partitions and consumers drain a backlog faster, even during a reassignment",
            backlog,
        )
        .with_sabotage("consumers are added without adding partitions"),
    ]
}

fn follower_reads(context: &Context<'_>) -> Result<String, Failure> {
    const FOLLOWER_RACK: &str = "client.rack=rack-1";
    let layout = three_brokers()
        .with_setting(
            "replica.selector.class=org.apache.kafka.common.replica.RackAwareReplicaSelector",
        )
        .with_setting("broker.session.timeout.ms=20000")
        .with_setting("replica.lag.time.max.ms=30000");
    let mut cluster = context.start_with_racks(layout, |id| id)?;
    create_topic(&cluster)?;
    let leader = cluster.node(0)?.bootstrap();
    let expect_on_follower = |expected: &[Records]| {
        let output = context
            .consumer(&leader, &[FOLLOWER_RACK])?
            .output()?
            .require_success()?;
        ensure_same(&output_lines(&output), &record_values(expected))
    };
    let (committed, pending) = (records("committed-", 100), records("pending-", 100));
    context.produce(&leader, committed)?;
    wait_for_replication(&mut cluster)?;
    expect_on_follower(&[committed])?;
    if !context.sabotaged {
        cluster.node(2)?.pause()?;
    }
    context.produce(&leader, pending.acks("1").timeout_ms(3000))?;
    let mut has_pending_records = |id| -> Result<bool, Failure> {
        let log = cluster.node(id)?.log_bytes(TOPIC, 0)?;
        Ok(String::from_utf8_lossy(&log).contains("pending-99"))
    };
    ensure(
        has_pending_records(0)?,
        "the leader lacks the pending records",
    )?;
    until(TIMEOUT, "the follower has the pending records", || {
        Ok(has_pending_records(1)?.then_some(()))
    })?;
    expect_on_follower(&[committed])?;
    context.expect_records(&leader, &[committed])?;
    let consumer = context.consumer(&leader, &[FOLLOWER_RACK])?;
    let debug_log = consumer
        .args(["-d", "fetch,topic"])
        .output()?
        .require_success()?
        .stderr;
    let was_redirected = String::from_utf8_lossy(&debug_log).contains("preferred replica");
    ensure(
        was_redirected,
        "the consumer was not redirected to the follower",
    )?;
    cluster.node(2)?.resume()?;
    until(TIMEOUT, "the follower serves the remaining records", || {
        expect_on_follower(&[committed, pending]).map(Some)
    })?;
    Ok("100 of 200 records visible while a replica is paused, then all".to_owned())
}

fn redelivery(context: &Context<'_>, commit_mode: &str) -> Result<String, Failure> {
    let mut cluster = context.start(three_brokers())?;
    create_topic(&cluster)?;
    let bootstrap = cluster.bootstrap();
    context.produce(&bootstrap, records("r-", 1000))?;
    let commit_mode = context.unless_sabotaged(commit_mode, "early");
    let crash =
        require(&context.clients.go)?
            .run()
            .args(["crash", &bootstrap, TOPIC, "g", commit_mode]);
    let before = output_lines(&crash.output()?);
    ensure(
        before.len() >= 400,
        format!("the first consumer read only {} records", before.len()),
    )?;
    let coordinator = cluster.admin().coordinator("g")?;
    cluster.node(coordinator)?.kill();
    let kcat = context.kcat(
        &bootstrap,
        &["auto.offset.reset=earliest", "session.timeout.ms=6000"],
    )?;
    let resume = kcat
        .args(["-G", "g", TOPIC, "-e", "-q"])
        .timeout_seconds(60);
    let after = output_lines(&resume.output()?.require_success()?);
    let distinct = before.iter().chain(&after).collect::<BTreeSet<_>>().len();
    let redelivered = after.iter().filter(|line| before.contains(line)).count();
    ensure(
        distinct == 1000,
        format!("{distinct} of 1000 records were delivered"),
    )?;
    ensure(redelivered > 0, "uncommitted records were not redelivered")?;
    ensure(
        commit_mode != "sync" || redelivered < before.len(),
        "committed records were redelivered",
    )?;
    Ok(format!(
        "{} records processed before the crash, {redelivered} redelivered",
        before.len()
    ))
}

/// Returns how many records a `drain` consumer has processed.
fn processed_count(consumer: &Worker) -> u32 {
    let output = consumer.output();
    let last = output
        .lines()
        .rev()
        .find_map(|line| line.strip_prefix("C "));
    last.and_then(|count| count.parse().ok()).unwrap_or(0)
}

/// Measures the records per second that all consumers process over the next four seconds.
fn measure_rate(consumers: &[Worker]) -> f64 {
    let total = || consumers.iter().map(processed_count).sum::<u32>();
    let (before, start) = (total(), Instant::now());
    std::thread::sleep(Duration::from_secs(4));
    f64::from(total() - before) / start.elapsed().as_secs_f64()
}

/// Adds `backlog` records over all partitions, and grows the group to `size` active consumers.
fn add_backlog_and_consumers(
    context: &Context<'_>,
    cluster: &Cluster,
    backlog: usize,
    consumers: &mut Vec<Worker>,
    size: usize,
) -> Result<(), Failure> {
    /// Processing time per record, which makes the consumers the bottleneck.
    const PROCESSING_TIME_US: &str = "2500";
    let bootstrap = cluster.bootstrap();
    let kcat = context.kcat(&bootstrap, &["sticky.partitioning.linger.ms=0"])?;
    let input = record_values(&[records("", backlog)]).join("\n") + "\n";
    kcat.args(["-P", "-t", TOPIC])
        .stdin(input)
        .output()?
        .require_success()?;
    for index in consumers.len()..size {
        let drain = require(&context.clients.go)?.run().args([
            "drain",
            &bootstrap,
            TOPIC,
            "g",
            PROCESSING_TIME_US,
        ]);
        consumers.push(Worker::start(
            drain,
            &cluster.dir().join(format!("consumer-{index}.log")),
        )?);
    }
    let before: Vec<u32> = consumers.iter().map(processed_count).collect();
    until(TIMEOUT, "every consumer processes records", || {
        let mut counts = consumers.iter().map(processed_count).zip(&before);
        Ok(counts.all(|(now, before)| now > *before).then_some(()))
    })
}

fn backlog(context: &Context<'_>) -> Result<String, Failure> {
    let mut cluster = context.start(Layout::separate(2, 1))?;
    cluster
        .admin()
        .create_topic(&NewTopic::with_assignment(TOPIC, &[&[0, 1]]))?;
    let mut consumers = Vec::new();
    add_backlog_and_consumers(context, &cluster, 10_000, &mut consumers, 1)?;
    let single = measure_rate(&consumers);
    if !context.sabotaged {
        cluster.admin().create_partitions(TOPIC, 4)?;
    }
    add_backlog_and_consumers(context, &cluster, 40_000, &mut consumers, 4)?;
    let scaled = measure_rate(&consumers);
    let new_broker = cluster.add_broker()?;
    let admin = cluster.admin();
    admin.reassign(TOPIC, &[(1, &[2, 0]), (3, &[2, 1])])?;
    let moving = measure_rate(&consumers);
    until(TIMEOUT, "the reassignment completes", || {
        Ok((admin.reassignment_count()? == 0).then_some(()))
    })?;
    admin.elect_preferred(TOPIC, &[1, 3])?;
    until(TIMEOUT, "the new broker leads two partitions", || {
        let partitions = admin.topic(TOPIC)?.partitions;
        let led = partitions.iter().filter(|view| view.leader == new_broker);
        Ok((led.count() == 2).then_some(()))
    })?;
    let moved = measure_rate(&consumers);
    let summary = format!(
        "records per second: {single:.0} with one consumer, {scaled:.0} with four, {moving:.0} \
         during the reassignment, {moved:.0} after it"
    );
    ensure(
        scaled >= 2.5 * single && moving >= single && moved >= 2.5 * single,
        &summary,
    )?;
    Ok(summary)
}
