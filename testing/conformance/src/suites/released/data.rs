//! Records a release's data directories, and checks that all records, committed offsets and configs
//! survive when the current binary opens them.

use std::fmt::Write as _;
use std::path::Path;
use std::time::Duration;

use serde_json::Value;

use super::features::Features;
use super::{V0_2, is_at_least, quorum, read, tiering, write};
use crate::Failure;
use crate::harness::brokers::BrokerKind;
use crate::harness::cluster::{Cluster, Layout, Node, until};
use crate::harness::process::{Output, Run};
use crate::report::Outcome;
use crate::tools::zookeeper;

/// A recorded variant: the metadata store, and whether the node was stopped or killed.
#[derive(Debug)]
pub struct RecordedVariant {
    /// Base name of the archive.
    pub name: &'static str,
    in_zookeeper: bool,
    killed: bool,
}

pub const VARIANTS: [RecordedVariant; 4] = [
    RecordedVariant {
        name: "quorum-stopped",
        in_zookeeper: false,
        killed: false,
    },
    RecordedVariant {
        name: "quorum-killed",
        in_zookeeper: false,
        killed: true,
    },
    RecordedVariant {
        name: "zookeeper-stopped",
        in_zookeeper: true,
        killed: false,
    },
    RecordedVariant {
        name: "zookeeper-killed",
        in_zookeeper: true,
        killed: true,
    },
];

const CODECS: [&str; 5] = ["none", "gzip", "snappy", "lz4", "zstd"];
/// Number of records in each codec's topic.
const RECORDS: usize = 500;
/// Number of records per topic that the group has consumed.
const CONSUMED_RECORDS: usize = 200;
const GROUP: &str = "readers";
/// A topic with several segments and custom configs.
const LONG_TOPIC: &str = "long";
const LONG_RECORDS: usize = 12_000;
/// Keeps the recorded offsets from expiring.
const OFFSET_RETENTION_SETTING: &str = "offsets.retention.minutes=2147483647";
const EXPIRY_TIMEOUT: Duration = Duration::from_secs(60);

/// Commands whose JSON output must keep every field, and every value except those of
/// [`VOLATILE_FIELDS`].
const QUERIES: [&[&str]; 10] = [
    &["group", "describe", GROUP],
    &["group", "list"],
    &["topic", "config", LONG_TOPIC],
    &["topic", "describe", LONG_TOPIC],
    &["topic", "list"],
    &["config", "describe", "brokers"],
    &["cluster", "describe"],
    &["cluster", "health"],
    &["explain", "long-0"],
    &["consume", LONG_TOPIC, "--offset", "100", "-n", "1"],
];
const VOLATILE_FIELDS: [&str; 19] = [
    "address",
    "connect",
    "store",
    "directory",
    "epoch",
    "leader_epoch",
    "epochs",
    "high_watermark",
    "end_offset",
    "caught_up",
    "open_seconds",
    "version",
    "lag_seconds",
    "catch_up",
    "catch_up_seconds",
    "consume_rate",
    "produce_rate",
    "retention_limit",
    "retention_seconds",
];

fn layout(state: &RecordedVariant) -> Layout {
    let layout = match state.in_zookeeper {
        true => Layout::in_zookeeper(1, 1),
        false => Layout::combined(1),
    };
    layout.with_setting(OFFSET_RETENTION_SETTING)
}

pub(super) fn binary_path(cluster: &Cluster) -> Result<&Path, Failure> {
    match cluster.kind() {
        BrokerKind::Highwater(program) => Ok(program),
        BrokerKind::Kafka(_) => Err("only Highwater's own releases are recorded".to_owned()),
    }
}

/// Runs a CLI command against the cluster, using the cluster's own binary.
pub(super) fn cli(cluster: &Cluster, arguments: &[&str], stdin: String) -> Result<Output, Failure> {
    let program = binary_path(cluster)?;
    let bootstrap = cluster.bootstrap();
    let run = Run::new(program).args(["-b", &bootstrap]).args(arguments);
    run.stdin(stdin).output()?.require_success()
}

pub(super) fn cli_json(cluster: &Cluster, arguments: &[&str]) -> Result<Value, Failure> {
    let as_json = [&["-o", "json"], arguments].concat();
    let printed = cli(cluster, &as_json, String::new())?.text();
    serde_json::from_str(&printed).map_err(|error| format!("{arguments:?}: {error}"))
}

/// Creates a topic with one partition and the given `key=value` settings.
pub(super) fn create_topic(
    cluster: &Cluster,
    topic: &str,
    settings: &[&str],
) -> Result<(), Failure> {
    // In ZooKeeper mode, a release may report that the topic it just created already exists.
    let mut create = vec!["topic", "create", topic, "-p", "1", "--if-not-exists"];
    create.extend(settings.iter().flat_map(|setting| ["-c", setting]));
    cli(cluster, &create, String::new()).map(drop)
}

/// Fills a cluster of the release, stops or kills it, and saves its directories and command output.
pub(super) fn record(
    kind: &BrokerKind,
    state: &RecordedVariant,
    dir: &Path,
) -> Result<(), Failure> {
    let mut cluster = Cluster::prepare(kind, &layout(state))?;
    let features = Features::enable(&mut cluster, dir, state.in_zookeeper)?;
    use_relative_log_dir(cluster.node(0)?)?;
    cluster.launch()?;
    if features.has_dynamic_quorum {
        quorum::fill(&mut cluster)?;
    }
    fill(&cluster)?;
    features.fill(&cluster)?;
    write(
        &dir.join(format!("{}.txt", state.name)),
        &(snapshot(&cluster)? + &features.snapshot(&cluster)?),
    )?;
    let node = cluster.node(0)?;
    match state.killed {
        true => node.kill(),
        false => node.stop()?,
    }
    let mut kept = vec!["node-0/data", tiering::STORE_DIRECTORY];
    if state.in_zookeeper {
        cluster.zookeeper()?.kill(0);
        kept.push("zookeeper-1/data");
    }
    let archive = dir.join(format!("{}.tar.gz", state.name));
    let run = Run::new("tar").current_dir(cluster.dir()).env("GZIP", "-9");
    run.args([
        "--sparse",
        "--owner=0",
        "--group=0",
        "--numeric-owner",
        "-czf",
    ])
    .args([&archive])
    .args(kept)
    .output()?
    .require_success()
    .map(drop)
}

/// Keeps local paths out of the recording: a broker stores its log directory's path in ZooKeeper.
fn use_relative_log_dir(node: &mut Node) -> Result<(), Failure> {
    let chdir = format!("--chdir={}", node.dir().display());
    node.add_wrapper(vec!["env".to_owned(), chdir]);
    node.append_setting("log.dirs=data")
}

fn fill(cluster: &Cluster) -> Result<(), Failure> {
    for codec in CODECS {
        fill_codec(cluster, codec)?;
    }
    let settings = [
        "retention.ms=-1",
        "segment.bytes=1048576",
        "flush.messages=1000",
    ];
    create_topic(cluster, LONG_TOPIC, &settings)?;
    let long = (0..LONG_RECORDS).fold(String::new(), |mut text, number| {
        let _ = writeln!(text, "{number:0200}");
        text
    });
    cli(cluster, &["produce", LONG_TOPIC], long)?;
    let set = ["config", "set", "brokers", "log.retention.ms=1800000000"];
    cli(cluster, &set, String::new()).map(drop)
}

/// Creates a topic whose records are compressed with `codec`, and consumes some of them in a group.
fn fill_codec(cluster: &Cluster, codec: &str) -> Result<(), Failure> {
    let create = [
        "topic",
        "create",
        codec,
        "-p",
        "2",
        "--if-not-exists",
        "-c",
        "retention.ms=-1",
    ];
    cli(cluster, &create, String::new())?;
    let mut lines = String::new();
    for number in 0..RECORDS {
        // Every tenth record is a tombstone.
        let value = match number % 10 {
            9 => String::new(),
            _ => format!("value {number} of {codec}"),
        };
        let _ = writeln!(lines, "key {}:{value}", number % 37);
    }
    let keyed = ["-k", ":", "--empty-is-null", "--batch-bytes", "2000"];
    cli(
        cluster,
        &[&["produce", codec, "-z", codec], &keyed[..]].concat(),
        lines,
    )?;
    let read = CONSUMED_RECORDS.to_string();
    let consume = [
        "consume",
        codec,
        "-g",
        GROUP,
        "-n",
        &read,
        "--from-beginning",
    ];
    cli(cluster, &consume, String::new()).map(drop)
}

/// Returns a summary of all records and the output of [`QUERIES`].
fn snapshot(cluster: &Cluster) -> Result<String, Failure> {
    let mut text = String::new();
    for topic in CODECS.iter().chain([&LONG_TOPIC]) {
        text += &summarize_records(cluster, topic)?;
    }
    for arguments in QUERIES {
        text += &query(cluster, arguments)?;
    }
    Ok(text)
}

/// Returns a line with the number of records in a topic and their checksum.
pub(super) fn summarize_records(cluster: &Cluster, topic: &str) -> Result<String, Failure> {
    let consume = [
        "consume",
        topic,
        "--from-beginning",
        "--exit-at-end",
        "-f",
        "%p %o %T %K %k %S %s\\n",
    ];
    let printed = cli(cluster, &consume, String::new())?.text();
    let mut records: Vec<&str> = printed.lines().collect();
    records.sort_unstable();
    let sum = records.iter().fold(0, |sum, record| {
        crc32c::crc32c_append(sum, record.as_bytes())
    });
    Ok(format!("{topic}: {} records, {sum:08x}\n", records.len()))
}

/// Returns a line with a command and its JSON output, without the values that vary between runs.
pub(super) fn query(cluster: &Cluster, arguments: &[&str]) -> Result<String, Failure> {
    let mut output = cli_json(cluster, arguments)?;
    clear_volatile_fields(&mut output);
    Ok(format!("{}: {output}\n", arguments.join(" ")))
}

fn clear_volatile_fields(output: &mut Value) {
    match output {
        Value::Object(fields) => {
            for (name, value) in fields {
                match VOLATILE_FIELDS.contains(&name.as_str()) {
                    true => *value = Value::Null,
                    false => clear_volatile_fields(value),
                }
            }
        }
        Value::Array(items) => items.iter_mut().for_each(clear_volatile_fields),
        _ => {}
    }
}

/// Checks that `now` has every field and value of `before`. The error names the path of the first
/// difference.
fn check_superset(before: &Value, now: &Value, path: &str) -> Result<(), Failure> {
    match (before, now) {
        (Value::Object(before), Value::Object(now)) => {
            for (name, value) in before {
                let path = format!("{path}.{name}");
                let actual = now.get(name).ok_or_else(|| format!("{path} is missing"))?;
                check_superset(value, actual, &path)?;
            }
            Ok(())
        }
        (Value::Array(before), Value::Array(now)) if before.len() == now.len() => {
            let mut pairs = before.iter().zip(now);
            pairs.try_for_each(|(before, now)| check_superset(before, now, path))
        }
        _ if before == now => Ok(()),
        _ => Err(format!("{path} was {before} and is {now}")),
    }
}

fn check_compatible_output(before: &str, now: &str) -> Result<(), Failure> {
    let (Some((command, before_json)), Some((_, now_json))) =
        (before.split_once(": "), now.split_once(": "))
    else {
        return Err(format!("malformed line: {before}"));
    };
    let parse = |text: &str| serde_json::from_str::<Value>(text);
    match (parse(before_json), parse(now_json)) {
        (Ok(before), Ok(now)) => check_superset(&before, &now, command),
        _ if before == now => Ok(()),
        _ => Err(format!("it was {before} and is {now}")),
    }
}

/// Opens a release's data and compares the command output with the recorded output.
pub(super) fn check(
    kind: &BrokerKind,
    state: &RecordedVariant,
    release: &Path,
    name: &str,
) -> Outcome {
    if state.in_zookeeper
        && let Err(missing) = zookeeper()
    {
        return Outcome::skipped(name, missing);
    }
    Outcome::of(name, reopen_and_compare(kind, state, release))
}

fn reopen_and_compare(
    kind: &BrokerKind,
    state: &RecordedVariant,
    release: &Path,
) -> Result<(), Failure> {
    let expected = read(&release.join(format!("{}.txt", state.name)))?;
    let mut cluster = Cluster::prepare(kind, &layout(state))?;
    if state.in_zookeeper {
        cluster.zookeeper()?.kill(0);
    }
    let archive = release.join(format!("{}.tar.gz", state.name));
    let run = Run::new("tar").current_dir(cluster.dir()).args(["-xzf"]);
    run.args([archive]).output()?.require_success()?;
    if state.in_zookeeper {
        let zookeeper = cluster.zookeeper()?;
        zookeeper.start(0)?;
        // While the recorded registration exists, a starting node probes its ports. It exits if
        // the broker of another test responds there.
        until(EXPIRY_TIMEOUT, "the recorded session has expired", || {
            Ok(zookeeper.has_no_ephemeral_znodes().then_some(()))
        })?;
    }
    // The recording of the first release has only plain topics, groups and settings.
    let features = match is_at_least(release, V0_2) {
        true => Some(Features::enable(&mut cluster, release, state.in_zookeeper)?),
        false => None,
    };
    if features.as_ref().is_some_and(|it| it.has_dynamic_quorum) {
        quorum::remove_static_voters(&mut cluster)?;
    }
    cluster.launch()?;
    let mut actual = snapshot(&cluster)?;
    if let Some(features) = &features {
        actual += &features.snapshot(&cluster)?;
    }
    if expected.lines().count() != actual.lines().count() {
        return Err("the recording has a different number of queries".to_owned());
    }
    let mut line_pairs = expected.lines().zip(actual.lines());
    line_pairs.try_for_each(|(before, now)| check_compatible_output(before, now))?;
    if let Some(features) = &features {
        features.resume(&mut cluster)?;
    }
    // The node accepts new records and shuts down cleanly.
    cli(&cluster, &["produce", LONG_TOPIC], "one more\n".to_owned())?;
    cluster.node(0)?.stop()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn output_may_gain_fields_but_not_lose_or_change_them() {
        let before = r#"group: {"lag": 3, "epoch": 1, "offsets": [{"committed": 5}]}"#;
        let more =
            r#"group: {"lag": 3, "epoch": 1, "more": 1, "offsets": [{"committed": 5, "end": 8}]}"#;
        assert_eq!(check_compatible_output(before, more), Ok(()));
        let less = r#"group: {"lag": 3, "epoch": 1, "offsets": [{}]}"#;
        assert_eq!(
            check_compatible_output(before, less),
            Err("group.offsets.committed is missing".to_owned())
        );
        let other = r#"group: {"lag": 4, "epoch": 1, "offsets": [{"committed": 5}]}"#;
        assert_eq!(
            check_compatible_output(before, other),
            Err("group.lag was 3 and is 4".to_owned())
        );
        assert!(check_compatible_output("gzip: 500 records, a", "gzip: 499 records, b").is_err());
    }
}
