//! The benchmark report file. It has two sections, each of which is updated by its own command.

use std::fs;

use conformance::{Failure, target, write_report};

const TITLE: &str = "# Figures\n\n";
/// Heading of the second section.
const CLUSTER_HEADING: &str = "## Three brokers\n\n";
const REPORT_FILE: &str = "benchmarks.md";

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Section {
    OneBroker,
    Cluster,
}

pub(crate) fn write(section: Section, text: &str) -> Result<(), Failure> {
    let before = fs::read_to_string(target().join("reports").join(REPORT_FILE)).unwrap_or_default();
    write_report(REPORT_FILE, &replace_section(&before, section, text))
}

fn replace_section(before: &str, section: Section, text: &str) -> String {
    let before = before.strip_prefix(TITLE).unwrap_or(before);
    let (one_broker, cluster) = before.split_once(CLUSTER_HEADING).unwrap_or((before, ""));
    let (one_broker, cluster) = match section {
        Section::OneBroker => (text, cluster),
        Section::Cluster => (one_broker, text),
    };
    let (one_broker, cluster) = (one_broker.trim(), cluster.trim());
    match cluster.is_empty() {
        true => format!("{TITLE}{one_broker}\n"),
        false => format!("{TITLE}{one_broker}\n\n{CLUSTER_HEADING}{cluster}\n"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn replacing_one_section_keeps_other_section() {
        let one_broker = replace_section("", Section::OneBroker, "a\n");
        assert_eq!(one_broker, "# Figures\n\na\n");
        let both = replace_section(&one_broker, Section::Cluster, "b\n");
        assert_eq!(both, "# Figures\n\na\n\n## Three brokers\n\nb\n");
        assert_eq!(
            replace_section(&both, Section::OneBroker, "c"),
            "# Figures\n\nc\n\n## Three brokers\n\nb\n"
        );
        assert_eq!(replace_section(&both, Section::Cluster, "b\n"), both);
    }
}
