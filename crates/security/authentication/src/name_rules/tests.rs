//! Mapping rules, compared with the results of Kafka 3.9.1 on Java 17.

use super::*;

/// Lines of rules, a subject and Kafka's result, separated by tabs. `¶` stands for a line feed in a
/// subject or a result.
const KAFKA_RESULTS: &str = include_str!("kafka-3.9.1.txt");

#[test]
fn rules_produce_same_names_as_kafka() {
    let differences = KAFKA_RESULTS.lines().filter_map(|line| {
        let fields: Vec<&str> = line.split('\t').collect();
        let [rules, subject, expected] = fields[..] else {
            panic!("{line}");
        };
        let actual = match NameRules::parse(rules).map(|it| it.apply(&subject.replace('¶', "\n")))
        {
            Ok(Ok(name)) => format!("={}", name.replace('\n', "¶")),
            Ok(Err(_)) => "no match".to_owned(),
            Err(_) => "invalid".to_owned(),
        };
        (actual != expected).then(|| format!("{line}\tbut: {actual}"))
    });
    let differences: Vec<String> = differences.collect();
    assert!(differences.is_empty(), "{}", differences.join("\n"));
}

#[test]
fn blank_rules_and_posix_character_classes_are_accepted() {
    for (rules, name) in [(" ", "CN=a1"), ("RULE:CN=(?P<n>[[:alnum:]]+)/$1/", "a1")] {
        let rules = NameRules::parse(rules).expect(rules);
        assert_eq!(rules.apply("CN=a1").as_deref(), Ok(name));
    }
}

#[test]
fn errors_name_the_unsupported_construct() {
    for (rules, reason) in [
        (r"RULE:(?U)\w+/x/", "flag U"),
        (r"RULE:\p{InGreek}/x/", r"\p{InGreek}"),
        ("RULE:a*{2}/x/", "nothing to repeat"),
        (r"RULE:\Ga/x/", r"\G is not"),
        (r"RULE:(a)/${b}/", "no group named b"),
        ("RULE:a/b/ DEFAULT", "expected a comma before DEFAULT"),
        (",", "is not a rule"),
    ] {
        let error = NameRules::parse(rules).expect_err(rules).to_string();
        assert!(error.contains(reason), "{error}");
    }
}

#[test]
fn exceeding_match_limit_rejects_client_without_trying_next_rule() {
    let rules = NameRules::parse(r"RULE:CN=((?=a)a|a)+\1b/x/,DEFAULT").expect("valid");
    for (length, reason) in [(60, "Simplify the pattern"), (5000, "at most 4096")] {
        let subject = format!("CN={}cb", "a".repeat(length));
        let error = rules.apply(&subject).expect_err(reason).to_string();
        assert!(error.contains(reason), "{error}");
    }
}
