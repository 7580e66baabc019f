//! Each supported setting has a test that sees its effect, on every level where it can be set: [`table`] names the tests.

mod permissions;
mod proof;
mod quotas;
mod security;
mod table;
mod transactions;

use std::fs;
use std::path::Path;

use proof::Proof;
use settings::{Scope, Setting, Treatment, UpdateMode, broker_settings, topic_settings};
use table::PROOFS;

/// Where a value is set.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Level {
    /// In `server.properties`.
    File,
    /// For all brokers, while they run.
    AllBrokers,
    /// For one broker, while it runs.
    OneBroker,
    /// For a topic.
    Topic,
}

#[test]
fn every_supported_setting_has_a_test_that_sees_its_effect() {
    let root = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../..");
    let read = |path: &str| fs::read_to_string(root.join(path)).ok();
    let settings: Vec<&Setting> = broker_settings().chain(topic_settings()).collect();
    let proofs = [
        PROOFS,
        permissions::PROOFS,
        quotas::PROOFS,
        security::PROOFS,
        transactions::PROOFS,
    ]
    .concat();
    let problems = problems(&settings, &proofs, read);
    // With --nocapture this is the table.
    for proof in &proofs {
        for key in proof.keys {
            println!("| {key} | {:?} | {} |", proof.levels, proof.tests.join(" "));
        }
    }
    assert!(problems.is_empty(), "{}", problems.join("\n"));
}

/// The levels on which a supported setting has its effect.
fn levels(setting: &Setting) -> &'static [Level] {
    match (setting.treatment, setting.scope, setting.update) {
        (Treatment::Ignored(_) | Treatment::Refused(_), ..) => &[],
        (_, Scope::Topic, _) => &[Level::Topic],
        (_, _, UpdateMode::ReadOnly) => &[Level::File],
        (_, _, UpdateMode::PerBroker) => &[Level::File, Level::OneBroker],
        (_, _, UpdateMode::ClusterWide) => &[Level::File, Level::AllBrokers, Level::OneBroker],
    }
}

fn problems(
    settings: &[&Setting],
    proofs: &[Proof],
    read: impl Fn(&str) -> Option<String>,
) -> Vec<String> {
    let mut problems = Vec::new();
    for setting in settings {
        let name = setting.name;
        let proves = |level| {
            let mut proofs = proofs.iter();
            proofs.any(|proof| proof.levels.contains(&level) && proof.keys.contains(&name))
        };
        let missing: Vec<Level> = levels(setting)
            .iter()
            .copied()
            .filter(|level| !proves(*level))
            .collect();
        if !missing.is_empty() {
            problems.push(format!(
                "no test sees the effect of {name} on these levels: {missing:?}. Write one and name it in \
                 crates/base/settings/tests/effects/table.rs, or mark the setting as ignored"
            ));
        }
    }
    for proof in proofs {
        problems.extend(wrong(proof, settings, &read));
    }
    problems
}

/// What is wrong with one row: tests that do not exist, and keys that they do not set.
fn wrong(
    proof: &Proof,
    settings: &[&Setting],
    read: impl Fn(&str) -> Option<String>,
) -> Vec<String> {
    let mut problems = Vec::new();
    let mut texts = String::new();
    for test in proof.tests {
        let (path, name) = test.split_once("::").unwrap_or((test, ""));
        let text = read(path).unwrap_or_default();
        // Checks against other programs are functions of the conformance suites.
        let is_check =
            path.starts_with("testing/conformance/") && text.contains(&format!("fn {name}("));
        if !is_check && !has_test(&text, name) {
            problems.push(format!("{test}: there is no such test"));
        }
        texts.push_str(&text);
    }
    for key in proof.keys {
        let known = |setting: &&&Setting| {
            let has_level = proof
                .levels
                .iter()
                .any(|level| levels(setting).contains(level));
            setting.name == *key && has_level
        };
        // A test of a topic's setting tries the broker's settings that it comes from.
        let comes_from = |setting: &&Setting| {
            let mut synonyms = setting.synonyms.iter();
            synonyms.any(|(synonym, _)| synonym == key) && names(&texts, setting.name)
        };
        if !settings.iter().any(|setting| known(&setting)) {
            problems.push(format!("{key} is not a supported setting on these levels"));
        } else if !names(&texts, key) && !settings.iter().any(comes_from) {
            problems.push(format!("{:?} do not set {key}", proof.tests));
        }
    }
    problems
}

/// Whether a file has a test of this name.
fn has_test(text: &str, name: &str) -> bool {
    let declared = format!("fn {name}()");
    let mut tests = text.split("#[test]").skip(1);
    tests.any(|after| {
        let line = after.lines().map(str::trim).find(|line| !line.is_empty());
        line.is_some_and(|line| line.starts_with(&declared))
    })
}

/// Whether a text has this key, not as a part of another one.
fn names(text: &str, key: &str) -> bool {
    let is_part = |character: char| character.is_ascii_alphanumeric() || character == '.';
    text.match_indices(key).any(|(at, _)| {
        let (before, after) = (&text[..at], &text[at + key.len()..]);
        // The line before it in the text of a file.
        let begins = before.ends_with("\\n") || !before.ends_with(is_part);
        begins && !after.starts_with(is_part)
    })
}

const TEST: &str = "#[test]\nfn it_ends() {\n    run(\"group.max.size=1\");\n}\n";

fn found(settings: &[&str], proof: &Proof) -> Vec<String> {
    let setting = |name: &&str| broker_settings().find(|setting| setting.name == *name);
    let settings: Vec<&Setting> = settings.iter().filter_map(setting).collect();
    let read = |path: &str| (path == "a.rs").then(|| TEST.to_owned());
    problems(&settings, std::slice::from_ref(proof), read)
}

fn proof(test: &'static [&'static str], keys: &'static [&'static str]) -> Proof {
    Proof {
        tests: test,
        levels: &[Level::File],
        keys,
    }
}

#[test]
fn a_setting_whose_effect_no_test_sees_is_found() {
    let good = proof(&["a.rs::it_ends"], &["group.max.size"]);
    assert_eq!(found(&["group.max.size"], &good), [""; 0]);
    // One that nothing reads: `planted` is in the table of settings and in no test.
    let size = broker_settings().find(|setting| setting.name == "group.max.size");
    let planted = Setting {
        name: "planted",
        ..*size.expect("it is there")
    };
    let read = |_: &str| Some(TEST.to_owned());
    let missing = problems(&[&planted], &[], read);
    assert!(missing[0].contains("effect of planted"), "{missing:?}");
    let claimed = proof(&["a.rs::it_ends"], &["planted"]);
    let claimed = problems(&[&planted], &[claimed], read);
    assert!(claimed[0].contains("do not set planted"), "{claimed:?}");
    // A setting that has no effect needs no test.
    assert_eq!(found(&["num.io.threads", "group.max.size"], &good), [""; 0]);
}

#[test]
fn a_setting_that_changes_live_needs_a_test_on_every_level() {
    let file = proof(&["a.rs::it_ends"], &["group.max.size"]);
    let problems = found(&["group.max.size", "max.connections"], &file);
    let levels = "[File, AllBrokers, OneBroker]";
    assert!(
        problems.len() == 1 && problems[0].contains(levels),
        "{problems:?}"
    );
}

#[test]
fn a_row_names_tests_that_exist_and_supported_settings() {
    let gone = proof(&["a.rs::it_ended"], &["group.max.size"]);
    assert_eq!(
        found(&["group.max.size"], &gone),
        ["a.rs::it_ended: there is no such test"]
    );
    let ignored = proof(&["a.rs::it_ends"], &["num.io.threads"]);
    let problems = found(&["num.io.threads"], &ignored);
    assert!(
        problems[0].contains("not a supported setting"),
        "{problems:?}"
    );
}

#[test]
fn a_key_is_not_found_in_a_longer_one() {
    assert!(names("set(\"log.dir\", \"/a\")", "log.dir"));
    assert!(names(r"a=1\nlog.dir=/a", "log.dir"));
    assert!(!names("log.dirs=/a", "log.dir"));
    assert!(!names("offsets.topic.segment.bytes=1", "segment.bytes"));
}
