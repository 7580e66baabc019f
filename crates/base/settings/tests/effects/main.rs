//! Checks that the effect of every supported setting is tested for each way of setting it (see
//! `Level`). The other modules list the tests.

mod balancer;
mod consumer_groups;
mod object_store;
mod permissions;
mod proof;
mod quotas;
mod security;
mod share_and_streams_groups;
mod table;
mod tiering;
mod transactions;

use std::fs;
use std::path::Path;

use proof::Coverage;
use settings::{
    Scope, Setting, Treatment, UpdateMode, broker_settings, group_settings, topic_settings,
};
use table::COVERAGE;

/// A level at which a setting can be set.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Level {
    /// In `server.properties`.
    File,
    /// As a dynamic cluster default.
    AllBrokers,
    /// As a dynamic per-broker setting.
    OneBroker,
    /// As a topic override.
    Topic,
    /// As a group override.
    Group,
}

#[test]
fn every_supported_setting_has_test_of_its_effect() {
    let root = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../..");
    let read = |path: &str| fs::read_to_string(root.join(path)).ok();
    let overrides = topic_settings().chain(group_settings());
    let settings: Vec<&Setting> = broker_settings().chain(overrides).collect();
    let proofs = [
        COVERAGE,
        balancer::COVERAGE,
        consumer_groups::COVERAGE,
        object_store::COVERAGE,
        permissions::COVERAGE,
        quotas::COVERAGE,
        security::COVERAGE,
        share_and_streams_groups::COVERAGE,
        tiering::COVERAGE,
        transactions::COVERAGE,
    ]
    .concat();
    let problems = find_coverage_problems(&settings, &proofs, read);
    // Run with `--nocapture` to print the coverage table.
    for proof in &proofs {
        for key in proof.keys {
            println!("| {key} | {:?} | {} |", proof.levels, proof.tests.join(" "));
        }
    }
    assert!(problems.is_empty(), "{}", problems.join("\n"));
}

/// Returns the levels at which a setting takes effect.
fn levels(setting: &Setting) -> &'static [Level] {
    match (setting.treatment, setting.scope, setting.update) {
        (Treatment::Ignored(_) | Treatment::Rejected(_), ..) => &[],
        (_, Scope::Topic, _) => &[Level::Topic],
        (_, Scope::Group, _) => &[Level::Group],
        (_, _, UpdateMode::ReadOnly) => &[Level::File],
        (_, _, UpdateMode::PerBroker) => &[Level::File, Level::OneBroker],
        (_, _, UpdateMode::ClusterWide) => &[Level::File, Level::AllBrokers, Level::OneBroker],
        (_, _, UpdateMode::ClusterOnly) => &[Level::File, Level::AllBrokers],
        (_, _, UpdateMode::DynamicOnly) => &[Level::AllBrokers],
    }
}

fn find_coverage_problems(
    settings: &[&Setting],
    proofs: &[Coverage],
    read: impl Fn(&str) -> Option<String>,
) -> Vec<String> {
    let mut problems = Vec::new();
    for setting in settings {
        let name = setting.name;
        let is_covered = |level| {
            let mut proofs = proofs.iter();
            proofs.any(|proof| proof.levels.contains(&level) && proof.keys.contains(&name))
        };
        let missing: Vec<Level> = levels(setting)
            .iter()
            .copied()
            .filter(|level| !is_covered(*level))
            .collect();
        if !missing.is_empty() {
            problems.push(format!(
                "no test covers the effect of {name} on these levels: {missing:?}. Write one and \
                 name it in crates/base/settings/tests/effects/table.rs, or mark the setting as \
                 ignored"
            ));
        }
    }
    for proof in proofs {
        problems.extend(check_coverage_entry(proof, settings, &read));
    }
    problems
}

/// Returns the problems of one entry: tests that do not exist, and keys that the tests do not set.
fn check_coverage_entry(
    proof: &Coverage,
    settings: &[&Setting],
    read: impl Fn(&str) -> Option<String>,
) -> Vec<String> {
    let mut problems = Vec::new();
    let mut texts = String::new();
    for test in proof.tests {
        let (path, name) = test.split_once("::").unwrap_or((test, ""));
        let text = read(path).unwrap_or_default();
        // Conformance checks are plain functions rather than `#[test]` functions.
        let is_check =
            path.starts_with("testing/conformance/") && text.contains(&format!("fn {name}("));
        if !is_check && !has_test(&text, name) {
            problems.push(format!("{test}: there is no such test"));
        }
        texts.push_str(&text);
    }
    for key in proof.keys {
        let is_supported = |setting: &&&Setting| {
            let has_level = proof
                .levels
                .iter()
                .any(|level| levels(setting).contains(level));
            setting.name == *key && has_level
        };
        // The test of a topic or group setting also covers its broker synonyms.
        let is_synonym = |setting: &&Setting| {
            let mut synonyms = setting.synonyms.iter();
            synonyms.any(|(synonym, _)| synonym == key) && mentions_key(&texts, setting.name)
        };
        if !settings.iter().any(|setting| is_supported(&setting)) {
            problems.push(format!("{key} is not a supported setting on these levels"));
        } else if !mentions_key(&texts, key) && !settings.iter().any(is_synonym) {
            problems.push(format!("{:?} do not set {key}", proof.tests));
        }
    }
    problems
}

/// Returns whether the source `text` defines a test called `name`.
fn has_test(text: &str, name: &str) -> bool {
    let declared = format!("fn {name}()");
    let mut tests = text.split("#[test]").skip(1);
    tests.any(|after| {
        let line = after.lines().map(str::trim).find(|line| !line.is_empty());
        line.is_some_and(|line| line.starts_with(&declared))
    })
}

/// Returns whether `text` contains `key` other than as part of a longer key.
fn mentions_key(text: &str, key: &str) -> bool {
    let is_part = |character: char| character.is_ascii_alphanumeric() || character == '.';
    text.match_indices(key).any(|(at, _)| {
        let (before, after) = (&text[..at], &text[at + key.len()..]);
        // In a string literal, the key may directly follow an escaped newline.
        let begins = before.ends_with("\\n") || !before.ends_with(is_part);
        begins && !after.starts_with(is_part)
    })
}

const TEST_SOURCE: &str = "#[test]\nfn it_ends() {\n    run(\"group.max.size=1\");\n}\n";

fn problems_for(settings: &[&str], proof: &Coverage) -> Vec<String> {
    let setting = |name: &&str| broker_settings().find(|setting| setting.name == *name);
    let settings: Vec<&Setting> = settings.iter().filter_map(setting).collect();
    let read = |path: &str| (path == "a.rs").then(|| TEST_SOURCE.to_owned());
    find_coverage_problems(&settings, std::slice::from_ref(proof), read)
}

fn coverage_entry(test: &'static [&'static str], keys: &'static [&'static str]) -> Coverage {
    Coverage {
        tests: test,
        levels: &[Level::File],
        keys,
    }
}

#[test]
fn setting_without_test_is_reported() {
    let good = coverage_entry(&["a.rs::it_ends"], &["group.max.size"]);
    assert_eq!(problems_for(&["group.max.size"], &good), [""; 0]);
    // `planted` is a supported setting that no test mentions.
    let size = broker_settings().find(|setting| setting.name == "group.max.size");
    let planted = Setting {
        name: "planted",
        ..*size.expect("it is there")
    };
    let read = |_: &str| Some(TEST_SOURCE.to_owned());
    let missing = find_coverage_problems(&[&planted], &[], read);
    assert!(missing[0].contains("effect of planted"), "{missing:?}");
    let claimed = coverage_entry(&["a.rs::it_ends"], &["planted"]);
    let claimed = find_coverage_problems(&[&planted], &[claimed], read);
    assert!(claimed[0].contains("do not set planted"), "{claimed:?}");
    // An ignored setting needs no test.
    assert_eq!(
        problems_for(&["num.io.threads", "group.max.size"], &good),
        [""; 0]
    );
}

#[test]
fn dynamic_setting_needs_test_at_every_level() {
    let file = coverage_entry(&["a.rs::it_ends"], &["group.max.size"]);
    let problems = problems_for(&["group.max.size", "max.connections"], &file);
    let levels = "[File, AllBrokers, OneBroker]";
    assert!(
        problems.len() == 1 && problems[0].contains(levels),
        "{problems:?}"
    );
}

#[test]
fn invalid_coverage_entry_is_reported() {
    let missing_test = coverage_entry(&["a.rs::it_ended"], &["group.max.size"]);
    assert_eq!(
        problems_for(&["group.max.size"], &missing_test),
        ["a.rs::it_ended: there is no such test"]
    );
    let ignored = coverage_entry(&["a.rs::it_ends"], &["num.io.threads"]);
    let problems = problems_for(&["num.io.threads"], &ignored);
    assert!(
        problems[0].contains("not a supported setting"),
        "{problems:?}"
    );
}

#[test]
fn key_does_not_match_inside_longer_key() {
    assert!(mentions_key("set(\"log.dir\", \"/a\")", "log.dir"));
    assert!(mentions_key(r"a=1\nlog.dir=/a", "log.dir"));
    assert!(!mentions_key("log.dirs=/a", "log.dir"));
    assert!(!mentions_key(
        "offsets.topic.segment.bytes=1",
        "segment.bytes"
    ));
}
