//! Random histories in which any kinds of files on one node are removed, emptied, or copied from
//! elsewhere, or in which all nodes lose files that hold no records.
//!
//! Each replica then serves exactly the acknowledged records when it leads.

use std::path::Path;
use std::time::Duration;

use environment::{Disk as _, OpenMode};
use environment_sim::Crash;
use scenarios::{Fixture, Layout, TOPIC, produce_request, seeds};

use crate::ledger::{
    OLD_METADATA, REPLICAS, Setup, delete_records, leader, read_from, recover, setups,
    start_ledger, write,
};
use crate::restored_files::{Files, read_files};

const VICTIM: usize = 1;
const PROPERTIES: &str = "log.cleaner.backoff.ms=2000\n\
    highwater.scrub.interval.ms=5000\n\
    metadata.log.max.record.bytes.between.snapshots=5000\n\
    remote.log.storage.system.enable=true\n\
    highwater.remote.url=file:///remote\n\
    remote.log.manager.task.interval.ms=1000\n\
    rlmm.config.remote.log.metadata.topic.num.partitions=1\n\
    log.local.retention.bytes=300\n\
    log.retention.check.interval.ms=2000\n\
    log.initial.task.delay.ms=100\n";
const TOPIC_KINDS: [(&str, &str); 3] = [
    ("cleanup.policy", "delete"),
    ("cleanup.policy", "compact,delete"),
    ("remote.storage.enable", "true"),
];
/// Parts of paths. A mistake affects the files that match some of them.
const PATTERNS: [&str; 24] = [
    "/",
    "-0/",
    "/000",
    ".log",
    "index",
    ".snapshot",
    ".start",
    ".deleted",
    "owner.",
    "compacted.",
    "partition.metadata",
    "checkpoint",
    "leader-epoch",
    "offset-checkpoint",
    "log-start",
    "recovery-point",
    "replication-offset",
    "cleaner-offset",
    "/.",
    "highwater",
    "cleanshutdown",
    "meta.properties",
    "quorum-state",
    "__cluster_metadata",
];

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Source {
    Nothing,
    EmptyFiles,
    Backup,
    OtherNode,
    DeletedTopic,
    OtherPartition,
}

fn choose<T: Copy>(fixture: &mut Fixture, values: &[T]) -> T {
    values[fixture.random_index(values.len())]
}

fn stop(fixture: &mut Fixture, member: usize) {
    match choose(fixture, &[true, false]) {
        true => fixture.stop_node(member),
        false => fixture.cluster.crash(member, Crash::Process),
    }
}

/// The acknowledged records of the topic.
struct Ledger {
    /// The number at each offset. The records without one overwrite each other.
    numbers: Vec<Option<u8>>,
    next: u8,
    start: usize,
}

impl Ledger {
    fn recreate_topic(fixture: &mut Fixture, first_number: u8) -> Self {
        fixture.delete_topic(TOPIC);
        let configs = [
            ("min.insync.replicas", "1"),
            ("min.cleanable.dirty.ratio", "0"),
            choose(fixture, &TOPIC_KINDS),
            (
                "internal.segment.bytes",
                choose(fixture, &["250", "250", "100000"]),
            ),
        ];
        println!("{configs:?}");
        fixture.create_assigned_topic(TOPIC, &[&[2, 3, 4], &[2, 3, 4]], &configs);
        fixture.run_for_secs(2);
        for _ in 0..fixture.random_index(12) {
            let request = produce_request(TOPIC, 1, fixture.batch(Some(b"k"), Some(&[u8::MAX])));
            assert_eq!(fixture.produce_to(VICTIM, &request).error_code, 0);
        }
        Self {
            numbers: Vec::new(),
            next: first_number,
            start: 0,
        }
    }

    fn write_some(&mut self, fixture: &mut Fixture) {
        for _ in 0..fixture.random_index(8) {
            write(fixture, self.next);
            self.numbers.push(Some(self.next));
            if choose(fixture, &[true, false, false]) {
                let request = produce_request(TOPIC, 0, fixture.batch(Some(b"filler"), Some(b"")));
                assert_eq!(
                    fixture
                        .produce_to(leader(fixture).expect("a leader"), &request)
                        .error_code,
                    0
                );
                self.numbers.push(None);
            }
            self.next += 1;
        }
    }

    /// Writes and deletes records, and returns a backup or a snapshot of the victim.
    fn run_and_back_up(&mut self, fixture: &mut Fixture) -> Files {
        self.write_some(fixture);
        if choose(fixture, &[true, false]) {
            self.start = self.start.max(fixture.random_index(self.numbers.len() + 1));
            delete_records(fixture, self.start as i64);
        }
        fixture.run_for_secs(6);
        if choose(fixture, &[true, false]) {
            fixture.stop_node(VICTIM);
        }
        let files = read_files(&fixture.disk(VICTIM), "/data");
        recover(fixture);
        println!("records {:?} from {}", self.numbers, self.start);
        files
    }
}

fn make_mistake(fixture: &mut Fixture, backup: Files, deleted_topic: Files) {
    use Source::{Backup, DeletedTopic, EmptyFiles, Nothing, OtherNode, OtherPartition};
    let source = choose(
        fixture,
        &[
            Nothing,
            EmptyFiles,
            Backup,
            Backup,
            OtherNode,
            DeletedTopic,
            OtherPartition,
        ],
    );
    let (current, directory) = (
        read_files(&fixture.disk(VICTIM), "/data"),
        format!("/data/{TOPIC}-0/"),
    );
    let mut files = match source {
        Nothing => Files::new(),
        EmptyFiles => current.keys().map(|it| (it.clone(), Vec::new())).collect(),
        Backup => backup,
        OtherNode => read_files(&fixture.disk(2), "/data"),
        DeletedTopic => deleted_topic,
        OtherPartition => current
            .iter()
            .filter_map(|(path, content)| {
                let name = path.strip_prefix(&format!("/data/{TOPIC}-1/"))?;
                Some((format!("{directory}{name}"), content.clone()))
            })
            .collect(),
    };
    // Several files of another log would confirm each other.
    let is_foreign = matches!(source, DeletedTopic | OtherPartition);
    let count = if is_foreign {
        1
    } else {
        1 + fixture.random_index(3)
    };
    let mut patterns = Vec::from_iter((0..count).map(|_| choose(fixture, &PATTERNS)));
    // Segments do not name their partition.
    if is_foreign && patterns.iter().any(|it| ["/000", ".log"].contains(it)) {
        patterns.push("owner.");
    }
    // Replacing the owner marker alone asks for the adoption of a log.
    let removes_first = source == Nothing
        || !(is_foreign && patterns.contains(&"owner.")) && choose(fixture, &[true, false]);
    let includes_metadata =
        patterns.contains(&"__cluster_metadata") || choose(fixture, &[true, false]);
    println!(
        "mistake: {source:?} {patterns:?}, removes first: {removes_first}, metadata: \
         {includes_metadata}"
    );
    let matches = |path: &String| {
        patterns.iter().any(|it| path.contains(it))
            && (includes_metadata || !path.contains("__cluster_metadata"))
    };
    files.retain(|path, _| matches(path));
    let disk = fixture.disk(VICTIM);
    for path in current.keys().filter(|it| removes_first && matches(it)) {
        disk.remove_file(path.as_ref()).expect("removed");
    }
    for (path, content) in files {
        let path = Path::new(&path);
        disk.create_dir_all(path.parent().expect("a directory"))
            .expect("created");
        disk.write_atomically(path, &content).expect("written");
    }
}

/// Starts the victim, and replaces its disk if it refuses.
fn start_victim(fixture: &mut Fixture) {
    if let Err(error) = fixture.cluster.start(VICTIM) {
        println!("refused: {error}");
        fixture
            .disk(VICTIM)
            .remove_dir_all("/data".as_ref())
            .expect("removed");
        fixture.start_node(VICTIM);
    }
    fixture.run_for_secs(15);
}

fn run_history(seed: u64, mistake: fn(&mut Fixture, Files, Files)) {
    let combined = Setup {
        layout: Layout::Combined(5),
        has_elr: true,
        has_directories: true,
    };
    let setup = setups()
        .chain([combined, OLD_METADATA])
        .nth(seed as usize % 6)
        .expect("six setups");
    let fixture = &mut start_ledger(seed, setup, PROPERTIES);
    let deleted_topic = Ledger::recreate_topic(fixture, 100).run_and_back_up(fixture);
    let mut ledger = Ledger::recreate_topic(fixture, 0);
    let backup = ledger.run_and_back_up(fixture);
    ledger.run_and_back_up(fixture);
    ledger.write_some(fixture);
    fixture.run_for_secs(6);
    mistake(fixture, backup, deleted_topic);
    recover(fixture);
    fixture.run_for_secs(40);
    ledger.write_some(fixture);
    for member in REPLICAS {
        recover(fixture);
        REPLICAS
            .into_iter()
            .filter(|it| *it != member)
            .for_each(|it| fixture.stop_node(it));
        fixture.wait_until("the next leader", |it| leader(it) == Some(member));
        // Remote reads need the catalogue.
        recover(fixture);
        fixture.run_for_secs(5);
        let numbers = read_from(fixture, member, ledger.start as i64);
        assert_eq!(
            numbers,
            Vec::from_iter(ledger.numbers[ledger.start..].iter().flatten().copied()),
            "member {member}"
        );
    }
}

#[test]
fn wrong_files_on_one_node_lose_no_records() {
    for seed in seeds(25) {
        run_history(seed, |fixture, backup, deleted_topic| {
            let stopped = choose(
                fixture,
                &[
                    &[VICTIM][..],
                    &[3, 2, VICTIM],
                    &[3, 2, VICTIM],
                    &[VICTIM, 2, 3],
                ],
            );
            println!("stopping {stopped:?}");
            stopped.iter().for_each(|it| stop(fixture, *it));
            make_mistake(fixture, backup, deleted_topic);
            start_victim(fixture);
        });
    }
}

#[test]
fn cleanup_on_all_nodes_loses_no_records() {
    for seed in seeds(15) {
        run_history(seed, |fixture, _, _| {
            let patterns = [(); 2].map(|()| choose(fixture, &PATTERNS));
            let [is_running, removes] = [(); 2].map(|()| choose(fixture, &[true, false]));
            println!("mistake: {patterns:?}, running: {is_running}, removes: {removes}");
            for member in REPLICAS.into_iter().filter(|_| !is_running) {
                stop(fixture, member);
            }
            // Without these, a node does not start, or takes itself for a snapshot.
            let is_needed = |path: &str| {
                [
                    ".log",
                    ".checkpoint",
                    "meta.properties",
                    "-state",
                    "canary-checkpoint",
                ]
                .iter()
                .any(|it| path.ends_with(it))
            };
            for disk in REPLICAS.map(|it| fixture.disk(it)) {
                let mut paths = disk.files_below("/data".as_ref());
                paths
                    .retain(|path| patterns.iter().any(|it| path.contains(it)) && !is_needed(path));
                for path in paths {
                    match removes {
                        true => disk.remove_file(path.as_ref()).unwrap(),
                        false => drop(disk.open(path.as_ref(), OpenMode::Truncate).unwrap()),
                    }
                }
            }
        });
    }
}

#[test]
fn wrong_files_on_running_node_lose_no_records() {
    for seed in seeds(15) {
        run_history(seed, |fixture, backup, deleted_topic| {
            for member in choose(fixture, &[&[][..], &[3, 2]]) {
                println!("stopping {member}");
                fixture.stop_node(*member);
            }
            make_mistake(fixture, backup, deleted_topic);
            let seconds = choose(fixture, &[0, 12]);
            fixture.run_for_secs(seconds);
            let is_clean = choose(fixture, &[true, false]);
            println!("stopping after {seconds} s, clean: {is_clean}");
            if is_clean {
                fixture.cluster.stop(VICTIM, Duration::from_secs(30));
            }
            fixture.cluster.crash(VICTIM, Crash::Process);
            start_victim(fixture);
        });
    }
}
