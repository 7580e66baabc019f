//! Random moves and crashes in a replicated cluster with producers and consumers.

use std::time::Duration;

use bytes::Bytes;
use environment_sim::Crash;
use records::Batch;
use scenarios::{Fixture, Layout, seeds, workload_settings};
use simulator::WorkloadSettings;

use super::scenarios::RATE;
use super::steps::{FIRST, PROPERTIES, SECOND, entries, move_replica};

const NODES: usize = 3;
const PARTITIONS: i32 = 2;

/// Returns the name prefixes of the partial copies whose source has lost all records in a crash.
fn copies_of_empty_logs(fixture: &Fixture, member: usize) -> Vec<(usize, String)> {
    let disk = fixture.disk(member);
    let has_records = |log: &str| {
        disk.files_below(log.as_ref()).iter().any(|it| {
            it.ends_with(".log")
                && disk.inspect(it.as_ref(), |it| {
                    Batch::split_lenient(Bytes::copy_from_slice(it))
                        .next()
                        .is_some_and(|it| it.is_ok())
                }) == Some(true)
        })
    };
    let futures = entries(&disk)
        .into_iter()
        .filter(|it| it.ends_with("-future"));
    futures
        .filter_map(|it| {
            let (path, _) = it.split_once('.')?;
            let (_, name) = path.rsplit_once('/')?;
            let is_empty = [FIRST, SECOND]
                .iter()
                .all(|it| !has_records(&format!("{it}/{name}")));
            is_empty.then(|| (member, format!("{path}.")))
        })
        .collect()
}

fn run_moves_and_crashes(seed: u64, layout: Layout) {
    println!("seed {seed}");
    let properties = format!("{PROPERTIES}{RATE}=2000000\nlog.roll.ms=700\n");
    let mut fixture = Fixture::with_seed(seed, layout, &properties);
    fixture.start_nodes();
    let flush_messages = if seed.is_multiple_of(2) {
        "1"
    } else {
        "1000000"
    };
    let configs = [
        ("min.insync.replicas", "2"),
        ("flush.messages", flush_messages),
    ];
    fixture.start_workload(WorkloadSettings {
        padding_bytes_max: 200,
        ..workload_settings(PARTITIONS, NODES, &configs)
    });
    fixture.wait_for_acks(21);
    let mut partial_copies = Vec::new();
    for round in 0..12 {
        let random = fixture.cluster.simulation.random();
        let (member, partition) = (random.below(3) as usize, random.below(2) as i32);
        let pause = Duration::from_millis(random.below(300));
        let crash = [Crash::Process, Crash::Machine][random.below(2) as usize];
        let is_in_first =
            entries(&fixture.disk(member)).contains(&format!("{FIRST}/events-{partition}"));
        let path = if is_in_first { SECOND } else { FIRST };
        assert_eq!(
            move_replica(&mut fixture, member, ("events", partition), path),
            0
        );
        fixture.run_for(pause);
        if round % 4 == 3 {
            fixture.cluster.crash(member, crash);
            partial_copies.extend(copies_of_empty_logs(&fixture, member));
            fixture.start_node(member);
            fixture.run_for_secs(4);
        }
    }
    for member in 0..NODES {
        for partition in 0..PARTITIONS {
            assert_eq!(
                move_replica(&mut fixture, member, ("events", partition), SECOND),
                0
            );
        }
    }
    let expected = ["/disk2/events-0", "/disk2/events-1"];
    fixture.wait_until("the moves to finish under load", |it| {
        (0..NODES).all(|member| {
            let disk = it.disk(member);
            // Recovery keeps the records after a hole that a machine crash has left.
            let is_precaution = |path: &String| {
                let state = disk.inspect(format!("{path}/.highwater-stray").as_ref(), |it| {
                    String::from_utf8_lossy(it).contains("cause=precaution")
                });
                state == Some(true)
            };
            let is_partial_copy = |path: &str| {
                path.ends_with("-stray")
                    && partial_copies
                        .iter()
                        .any(|it| it.0 == member && path.starts_with(&it.1))
            };
            entries(&disk)
                .iter()
                .filter(|it| !is_precaution(it) && !is_partial_copy(it))
                .eq(expected)
        })
    });
    fixture.assert_no_records_lost();
}

#[test]
fn moves_and_crashes_lose_no_record_with_quorum() {
    seeds(1).for_each(|seed| run_moves_and_crashes(seed, Layout::Combined(NODES)));
}

#[test]
fn moves_and_crashes_lose_no_record_with_zookeeper() {
    seeds(1).for_each(|seed| run_moves_and_crashes(seed + 1, Layout::Zookeeper(NODES)));
}
