//! Tests of `consume` without a group.

use super::*;

#[test]
fn consume_prints_ranges_of_offsets_and_times() {
    let broker = TestBroker::start();
    broker.create_hourly_topic("orders", 6);
    broker.run_successfully("produce orders", "recent\n");
    for (range, values) in [
        ("--offset 2 --until 4", "2 3"),
        ("--offset 2 --until 2", ""),
        ("--until -5", "0 1"),
        (
            "--offset 2020-01-01T03:00:00+02:00 --until 2020-01-01T03:00:00Z",
            "1 2",
        ),
        (
            "--offset @1577854800s --until 2999-01-01T00:00:00Z",
            "5 recent",
        ),
        ("--offset -1d --exit-at-end", "recent"),
        ("--offset 4 --until -1d", "4 5"),
        ("--offset 7 --exit-at-end", ""),
    ] {
        assert_eq!(
            broker.consume(&format!("orders {range}")),
            values,
            "{range}"
        );
    }
    broker.assert_fails(
        "consume orders --offset 3 --until 2",
        "",
        USAGE,
        "before --offset",
    );
}

#[test]
fn offset_out_of_range_is_rejected_with_valid_range() {
    let broker = TestBroker::start();
    broker.create_hourly_topic("orders", 6);
    assert_eq!(broker.consume("orders --group billing --until 1"), "0");
    let delete = DeleteRecordsRequest {
        topics: vec![DeleteRecordsTopic {
            name: "orders".into(),
            partitions: vec![DeleteRecordsPartition {
                partition_index: 0,
                offset: 3,
            }],
        }],
        timeout_ms: 30_000,
    };
    broker.call_until_accepted(1, &delete, |response| {
        response.topics[0].partitions[0].error_code
    });
    for command in [
        "consume orders --exit-at-end --offset 7",
        "consume orders --exit-at-end --offset 7 --group other",
        "group reset-offsets billing --topic orders --to 7",
        "group reset-offsets billing --topic orders --to 2 --dry-run",
        "group reset-offsets billing --topic orders --shift-by 6",
    ] {
        broker.assert_fails(command, "", REJECTED, "orders-0: valid offsets are 3 to 6");
    }
    assert_eq!(broker.consume("orders --offset 0 --exit-at-end"), "3 4 5");
    let (values, warning) = broker.run_successfully("consume orders --offset 2 -e", "");
    assert_eq!(values, "3\n4\n5\n");
    assert!(warning.contains("valid offsets are 3 to 6"), "{warning}");
    let (values, warning) = broker.run_successfully("consume orders -g billing --until 5", "");
    assert_eq!(values, "3\n4\n");
    assert!(
        warning.contains("offset 1 is out of range for orders-0"),
        "{warning}"
    );
}

#[test]
fn read_committed_skips_aborted_and_stops_at_open_transactions() {
    let broker = TestBroker::start();
    broker.run("topic create orders --partitions 1");
    let abort = broker.begin_transaction("aborted");
    let commit = EndTxnRequest {
        committed: true,
        ..broker.begin_transaction("committed")
    };
    broker.run_successfully("produce orders", "plain\n");
    assert_eq!(
        broker.consume("orders --read-committed --from-beginning -e"),
        ""
    );
    assert_eq!(broker.consume("orders --read-committed --until 3"), "");
    for request in [abort, commit] {
        broker.call_until_accepted(3, &request, |response| response.error_code);
    }
    // The markers are written after the responses. `--max` waits for them.
    let committed = "orders --read-committed --from-beginning";
    assert_eq!(
        broker.consume(&format!("{committed} --max 2")),
        "committed plain"
    );
    broker.begin_transaction("open");
    broker.run_successfully("produce orders", "late\n");
    assert_eq!(
        broker.consume(&format!("{committed} -e")),
        "committed plain"
    );
    assert_eq!(
        broker.consume("orders --from-beginning -e"),
        "aborted committed plain open late"
    );
}

#[test]
fn start_offset_beyond_some_partitions_only_warns() {
    let broker = TestBroker::start();
    broker.run("topic create orders --partitions 2");
    assert_eq!(broker.consume("orders --offset 1 -e"), "");
    broker.run_successfully("produce orders -p 0", "a\nb\n");
    let (values, warning) = broker.run_successfully("consume orders --offset 1 -e", "");
    assert_eq!(values, "b\n");
    assert!(warning.contains("out of range for orders-1"), "{warning}");
    broker.assert_fails("consume orders --offset 3 -e", "", REJECTED, "orders-0");
}

#[test]
fn stop_offset_is_limited_to_end_of_each_partition() {
    let broker = TestBroker::start();
    broker.create_hourly_topic("a", 1);
    broker.create_hourly_topic("b", 3);
    assert_eq!(broker.consume("a b --until 2"), "0 0 1");
}

#[test]
fn range_that_ends_at_earliest_is_rejected() {
    let broker = TestBroker::start();
    broker.create_hourly_topic("orders", 2);
    for range in ["--offset latest --until earliest", "--offset 1 --until 0"] {
        let command = format!("consume orders {range}");
        broker.assert_fails(&command, "", USAGE, "before --offset");
    }
}

#[test]
fn positions_of_previous_release_are_accepted() {
    let broker = TestBroker::start();
    broker.create_hourly_topic("orders", 2);
    assert_eq!(broker.consume("orders --offset @9999999999999999 -e"), "");
    assert_eq!(broker.consume("orders --offset +1 -e"), "1");
}

#[test]
fn timestamps_may_omit_seconds_and_colon_in_time_zone() {
    let broker = TestBroker::start();
    broker.create_hourly_topic("orders", 4);
    let range = "--offset 2020-01-01T02:00:00+0100 --until 2020-01-01T03:00Z";
    assert_eq!(broker.consume(&format!("orders {range}")), "1 2");
}

#[test]
fn time_range_selects_records_that_are_out_of_order() {
    let broker = TestBroker::start();
    broker.run("topic create orders --partitions 1");
    let line = |time: i64| format!("{}\n", json!({"value": "", "timestamp": time}));
    let input = [90, 20, 10, 40, 30].map(line).concat();
    broker.run_successfully("produce orders -i json", input);
    let timestamps = |range| broker.consume(&format!("orders -f %T\\n {range}"));
    assert_eq!(timestamps("--until @40"), "20 10 30");
    assert_eq!(timestamps("--offset @20 --until @40"), "20 30");
    // A group cannot skip a record without committing past it.
    assert_eq!(timestamps("--until @40 -g billing"), "");
    assert_eq!(timestamps("--until latest -g billing"), "90 20 10 40 30");
}

#[test]
fn range_fails_if_topic_is_recreated() {
    let broker = TestBroker::start();
    broker.create_filled_topic("orders", 3000);
    let (child, stdout) = broker.spawn_until_output("consume orders --until end --timeout 10");
    broker.run("topic delete orders");
    broker.create_filled_topic("orders", 1);
    assert!(stdout.lines().count() < 3000);
    assert_exits_with(child, REJECTED, "truncated or recreated");
}

#[test]
fn interrupted_range_is_reported_as_incomplete() {
    let broker = TestBroker::start();
    broker.create_filled_topic("orders", 500);
    let (child, _stdout) = broker.spawn_until_output("consume orders --until latest");
    kill_process(Pid::from_child(&child), Signal::TERM).expect("a running process");
    assert_exits_with(child, PARTIAL, "incomplete");

    let (child, stdout) = broker.spawn_until_output("consume orders --until latest");
    drop(stdout);
    assert_exits_with(child, 0, "");
    assert_eq!(broker.consume("orders --until latest -n 1 -f %o"), "0");
}

#[test]
fn compressed_backlog_is_not_decompressed_at_once() {
    let broker = TestBroker::start();
    broker.run("topic create orders --partitions 1");
    broker.run_successfully("produce orders -z zstd", filler_lines(200, 1_000_000));
    let (mut child, _stdout) = broker.spawn_until_output("consume orders --offset 0 -f %o\\n");
    let status = std::fs::read_to_string(format!("/proc/{}/status", child.id()));
    child.kill().expect("a running process");
    child.wait().expect("it exits");
    let status = status.expect("the process status");
    let mut words = status.split_whitespace();
    let peak_kib = words.find(|word| *word == "VmHWM:").and(words.next());
    let peak_kib: u64 = peak_kib.expect("a peak size").parse().expect("a number");
    assert!(peak_kib < 150_000, "{peak_kib} KiB");
}

#[test]
fn backlog_of_one_topic_does_not_starve_another() {
    let broker = TestBroker::start();
    // One record from each partition fills a fetch response.
    broker.run("topic create busy --partitions 16");
    for partition in 0..16 {
        let produce = format!("produce busy -p {partition}");
        broker.run_successfully(&produce, filler_lines(2, 1_000_000));
    }
    broker.run_successfully("produce quiet", filler_lines(1, 1_000_000));
    let topics = broker.run("consume busy quiet --until latest -f %t\\n");
    assert_eq!(topics.lines().position(|topic| topic == "quiet"), Some(16));
    assert_eq!(topics.lines().count(), 33);
}
