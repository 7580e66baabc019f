//! The benchmark report file. It has two sections, each of which is updated by its own command.

use std::fs;

use conformance::{Failure, target, write_report};

const TITLE: &str = "# Figures\n\n";
/// Heading of the second section.
// RENAME CLUSTER CLUSTER_HEADING
const CLUSTER: &str = "## Three brokers\n\n";
const REPORT: &str = "benchmarks.md";

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
// RENAME Part Section
pub(crate) enum Part {
    OneBroker,
    Cluster,
}

/// Replaces one section of the report.
pub(crate) fn write(part: Part, text: &str) -> Result<(), Failure> {
    let before = fs::read_to_string(target().join("reports").join(REPORT)).unwrap_or_default();
    write_report(REPORT, &with(&before, part, text))
}

// RENAME with replace_section
fn with(before: &str, part: Part, text: &str) -> String {
    let before = before.strip_prefix(TITLE).unwrap_or(before);
    let (one, cluster) = before.split_once(CLUSTER).unwrap_or((before, ""));
    let (one, cluster) = match part {
        Part::OneBroker => (text, cluster),
        Part::Cluster => (one, text),
    };
    let (one, cluster) = (one.trim(), cluster.trim());
    match cluster.is_empty() {
        true => format!("{TITLE}{one}\n"),
        false => format!("{TITLE}{one}\n\n{CLUSTER}{cluster}\n"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn replacing_one_section_keeps_other_section() {
        let one = with("", Part::OneBroker, "a\n");
        assert_eq!(one, "# Figures\n\na\n");
        let both = with(&one, Part::Cluster, "b\n");
        assert_eq!(both, "# Figures\n\na\n\n## Three brokers\n\nb\n");
        assert_eq!(
            with(&both, Part::OneBroker, "c"),
            "# Figures\n\nc\n\n## Three brokers\n\nb\n"
        );
        assert_eq!(with(&both, Part::Cluster, "b\n"), both);
    }
}
