//! `highwater config check`: validates a properties file without starting a node.

use std::path::Path;

use client::Cluster;
use serde_json::{Value, json};
use settings::{Difference, ObjectStoreConfig, Properties, Warning};

use super::super::arguments::CheckCommand;
use super::super::failure::{FAILED, USAGE};
use super::super::output::{self, Output};
use super::super::{Failure, broker_id, environment};
use super::takeover;
use crate::server::{object_store, wiring};

/// Prints the report for a properties file. Fails if a node would not start with it, could not join
/// `cluster`, or could not use its object store.
pub(crate) fn run(
    command: &CheckCommand,
    cluster: Option<&mut Cluster>,
    output: &Output,
) -> Result<(), Failure> {
    let (file, overrides) = (command.file.as_deref(), &command.overrides);
    let mut report = match command.from_environment {
        true => Report::check(
            "the environment".into(),
            &environment::read(file, overrides)?,
        ),
        false => Report::check_file(super::required_file(file)?, overrides)?,
    };
    if let Some(cluster) = cluster {
        let errors = takeover::find_errors(cluster, report.tiering_enabled)?;
        report.errors.extend(errors);
        report.warnings.extend(takeover::find_warnings(cluster)?);
    }
    match output.is_json() {
        true => output.print_json(&report.as_json())?,
        false => output::print_text(&report.as_text())?,
    }
    match report.errors.is_empty() {
        true if report.store_error().is_some() => Err(Failure::silent(FAILED)),
        true => Ok(()),
        false => Err(Failure::silent(USAGE)),
    }
}

/// The results of checking a properties file.
struct Report {
    file: String,
    /// Settings that differ from Highwater's defaults.
    changed: Vec<Difference>,
    /// Settings that have no effect.
    ignored: Vec<Warning>,
    /// Defaults in effect that differ from Kafka's.
    kafka_differences: Vec<Difference>,
    /// Problems that do not prevent startup.
    warnings: Vec<String>,
    /// Problems that prevent startup.
    errors: Vec<String>,
    /// `remote.log.storage.system.enable`, or `None` if the file is invalid.
    tiering_enabled: Option<bool>,
    /// The object store's URL and the result of its test. A node starts even if the test fails.
    store: Option<(String, Result<(), String>)>,
}

impl Report {
    fn check_file(file: &Path, overrides: &[(String, String)]) -> Result<Self, Failure> {
        let properties = super::read_with_overrides(file, overrides)?;
        Ok(Self::check(file.display().to_string(), &properties))
    }

    fn check(origin: String, properties: &Properties) -> Self {
        let mut report = Self {
            file: origin,
            changed: settings::non_default_settings(properties),
            ignored: Vec::new(),
            kafka_differences: Vec::new(),
            warnings: Vec::new(),
            errors: Vec::new(),
            store: None,
            tiering_enabled: None,
        };
        if properties.iter().next().is_none() {
            let empty = "the file contains no settings. With the defaults, the node starts its own \
                         cluster, stores its data in /tmp, and accepts unauthenticated \
                         connections on all addresses";
            report.warnings.push(empty.to_owned());
        }
        let applied = super::resolve_with_errors(properties);
        let mut properties = applied.properties.clone();
        if broker_id::add_placeholder_id(&mut properties) {
            let generated = "broker.id is missing: ZooKeeper generates an id at the first start";
            report.warnings.push(generated.to_owned());
        }
        let checked = super::check_settings(&properties);
        for warning in applied.warnings.iter().cloned().chain(checked.warnings) {
            match warning.ignored_reason() {
                Some(_) => report.ignored.push(warning),
                None => report.warnings.push(warning.to_string()),
            }
        }
        let errors = checked
            .errors
            .iter()
            .filter(|it| !applied.is_follow_up_error(it));
        let errors = applied.errors.iter().chain(errors);
        report.errors.extend(errors.map(ToString::to_string));
        if let Some(config) = &checked.config {
            let findings = wiring::check_all(config);
            report.warnings.extend(findings.warnings);
            report.errors.extend(findings.errors);
            report.kafka_differences = settings::non_kafka_defaults(config);
            report.tiering_enabled = Some(config.tiering.enabled);
            if let Some(store) = &config.object_store {
                report.check_store(store);
            }
        }
        report
    }

    fn check_store(&mut self, config: &ObjectStoreConfig) {
        let store = match object_store::open(config) {
            Ok(store) => store,
            Err(error) => return self.errors.push(error),
        };
        let (url, probed) = (config.url(), object_store::probe(config, &store));
        if probed.is_ok() && object_store::is_unmarked(&store) {
            self.warnings.push(format!(
                "no Highwater cluster has marked {url} yet. If this cluster already uploads \
                 segments, the URL is wrong or the volume is not mounted"
            ));
        }
        self.store = Some((url, probed));
    }

    fn store_error(&self) -> Option<&String> {
        self.store.as_ref()?.1.as_ref().err()
    }

    fn as_json(&self) -> Value {
        let ignored = self.ignored.iter();
        let ignored = ignored.map(|it| json!({"key": it.key, "why": it.ignored_reason()}));
        let store = self.store.as_ref();
        json!({
            "file": self.file,
            "would_start": self.errors.is_empty(),
            "changed": output::rows_to_objects(&CHANGED_COLUMNS, difference_rows(&self.changed)),
            "no_effect": ignored.collect::<Vec<_>>(),
            "differs_from_kafka": output::rows_to_objects(&KAFKA_COLUMNS,
                difference_rows(&self.kafka_differences)),
            "warnings": self.warnings,
            "errors": self.errors,
            "object_store": store.map(|(url, _)| json!({"url": url, "error": self.store_error()})),
        })
    }

    fn as_text(&self) -> String {
        let list =
            |lines: &[String]| -> String { lines.iter().map(|line| format!("{line}\n")).collect() };
        let table = |columns: &[&str], differences: &[Difference]| match differences {
            [] => String::new(),
            _ => output::format_table(columns, &difference_rows(differences)),
        };
        let ignored: Vec<String> = self.ignored.iter().map(ToString::to_string).collect();
        let store = self.store.as_ref().map(|(url, result)| match result {
            Ok(()) => format!("Wrote, read, listed and deleted a test object in {url}"),
            Err(error) => error.clone(),
        });
        let sections = [
            (
                "Settings that differ from Highwater's defaults",
                table(&CHANGED_COLUMNS, &self.changed),
            ),
            (
                "Defaults that differ from Kafka's",
                table(&KAFKA_COLUMNS, &self.kafka_differences),
            ),
            ("Settings without effect", list(&ignored)),
            ("Object store", list(store.as_slice())),
            ("Warnings", list(&self.warnings)),
            ("Errors", list(&self.errors)),
        ];
        let sections = sections.iter().filter(|(_, body)| !body.is_empty());
        let mut text: String = sections
            .map(|(title, body)| format!("{title}:\n\n{body}\n"))
            .collect();
        text.push_str(&match self.errors.len() {
            0 if self.store_error().is_some() => format!(
                "Highwater would start with {}, but could not use its object store.\n",
                self.file
            ),
            0 => format!("Highwater would start with {}.\n", self.file),
            1 => format!("Highwater would not start with {}: 1 error.\n", self.file),
            count => format!(
                "Highwater would not start with {}: {count} errors.\n",
                self.file
            ),
        });
        text
    }
}

const CHANGED_COLUMNS: [&str; 3] = ["key", "value", "default"];
const KAFKA_COLUMNS: [&str; 3] = ["key", "value", "kafka default"];

fn difference_rows(differences: &[Difference]) -> Vec<Vec<Value>> {
    let row = |difference: &Difference| {
        let value = difference.value.as_deref().unwrap_or("(hidden)");
        let default = difference.default.as_deref();
        vec![
            difference.key.as_str().into(),
            value.into(),
            default.map_or(Value::Null, Value::from),
        ]
    };
    differences.iter().map(row).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Checks `text` as a properties file, with `DIR` replaced by a new temporary directory.
    fn check_text(text: &str) -> (Report, tempfile::TempDir) {
        let dir = tempfile::tempdir().expect("a directory");
        let file = dir.path().join("server.properties");
        let path = dir.path().display().to_string();
        std::fs::write(&file, text.replace("DIR", &path)).expect("written");
        let overrides = [("num.partitions".to_owned(), "6".to_owned())];
        let report = Report::check_file(&file, &overrides).expect("read");
        (report, dir)
    }

    #[test]
    fn checking_valid_file_creates_no_directories() {
        let (report, dir) = check_text(
            "node.id=1\n\
             listeners=PLAINTEXT://127.0.0.1:0\n\
             log.dirs=DIR/data\n\
             ssl.provider=x\n\
             my.key=1\n\
             broker.heartbeat.interval.ms=2000\n",
        );
        let value = report.as_json();
        assert_eq!(value["would_start"], true, "{value:#}");
        let changed = json!({"key": "num.partitions", "value": "6", "default": "1"});
        let has = |list: &str, entry: &Value| {
            let entries = value[list].as_array();
            entries.is_some_and(|entries| entries.contains(entry))
        };
        assert!(has("changed", &changed), "{value:#}");
        let lag =
            json!({"key": "replica.lag.time.max.ms", "value": "10000", "kafka_default": "30000"});
        assert!(has("differs_from_kafka", &lag), "{value:#}");
        let ignored = json!({"key": "my.key", "why": "no setting has this name"});
        assert!(has("no_effect", &ignored), "{value:#}");
        let text = report.as_text();
        assert!(text.contains("ssl.provider has no effect: "), "{text}");
        assert!(text.contains("Highwater would start with "), "{text}");
        assert!(!dir.path().join("data").exists());
    }

    #[test]
    fn store_without_marks_causes_warning() {
        let store = tempfile::tempdir().expect("a directory");
        let text = format!(
            "node.id=1\nlisteners=PLAINTEXT://127.0.0.1:0\nlog.dirs=DIR\n\
             remote.log.storage.system.enable=true\nhighwater.remote.url=file://{}",
            store.path().display()
        );
        let has_warning = || check_text(&text).0.as_text().contains("has marked");
        assert!(has_warning());
        let claims = store.path().join(".highwater/cluster/0");
        std::fs::create_dir_all(&claims).expect("created");
        std::fs::write(claims.join("claim"), "").expect("written");
        assert!(!has_warning());
    }

    #[test]
    fn file_without_settings_causes_warning() {
        let has_warning = |text| {
            let file = tempfile::NamedTempFile::new().expect("a file");
            std::fs::write(&file, text).expect("written");
            let report = Report::check_file(file.path(), &[]).expect("read");
            report.as_text().contains("contains no settings")
        };
        assert!(has_warning("") && has_warning("# node.id=1\n"));
        assert!(!has_warning("node.id=1"));
    }

    #[test]
    fn check_reports_same_errors_as_startup() {
        let (report, _dir) =
            check_text("node.id=1\nlog.dirs=DIR\nlisteners=A://:9092\nnum.partitions=x");
        let startup_error = super::super::parse_config(
            &Properties::parse("listeners=A://:9092").expect("well formed"),
            "x",
        );
        let startup_error = startup_error.expect_err("no protocol").to_string();
        assert!(
            report
                .errors
                .iter()
                .any(|error| startup_error.contains(error)),
            "{:?}",
            report.errors
        );
        let (report, _dir) = check_text(
            "node.id=1\nlog.dirs=DIR/server.properties/data\nlisteners=PLAINTEXT://192.0.2.1:0",
        );
        assert_eq!(report.errors.len(), 2, "{:?}", report.errors);
        assert!(
            report.as_text().ends_with(": 2 errors.\n"),
            "{}",
            report.as_text()
        );
    }
}
