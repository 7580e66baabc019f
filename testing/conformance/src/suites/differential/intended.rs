//! Intended differences from Kafka. `testing/conformance/golden/differential.txt` lists them,
//! grouped by reason.
//!
//! Each line has the form `REQUEST, FIELD: KAFKA | HIGHWATER`. A pattern must match the whole
//! value, and `*` matches any text.

use super::compare::Difference;
use crate::Failure;
use crate::suites::third_party::matches_glob;

/// Path relative to the workspace root.
const RULES_FILE: &str = "testing/conformance/golden/differential.txt";

/// One intended difference.
#[derive(Clone, PartialEq, Eq, Debug)]
struct Rule {
    request: String,
    field: String,
    kafka: String,
    highwater: String,
    reason: String,
}

#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub(crate) struct IntendedDifferences(Vec<Rule>);

impl IntendedDifferences {
    /// Reads the file. Fails if it is missing or has a malformed line.
    pub(crate) fn read() -> Result<Self, Failure> {
        let path = crate::root().join(RULES_FILE);
        let text = std::fs::read_to_string(&path);
        let text = text.map_err(|error| format!("{}: {error}", path.display()))?;
        Self::parse(&text)
    }

    fn parse(text: &str) -> Result<Self, Failure> {
        let (mut lines, mut reason) = (Vec::new(), String::new());
        for line in text.lines().filter(|line| !line.trim().is_empty()) {
            if let Some(comment) = line.strip_prefix('#') {
                comment.trim().clone_into(&mut reason);
                continue;
            }
            let parts = || {
                let (key, values) = line.split_once(": ")?;
                let (request, field) = key.split_once(", ")?;
                let (kafka, highwater) = values.split_once(" | ")?;
                Some([request, field, kafka, highwater].map(|part| part.trim().to_owned()))
            };
            let parts = parts().filter(|_| !reason.is_empty());
            let [request, field, kafka, highwater] = parts
                .ok_or_else(|| format!("{RULES_FILE}: malformed rule or missing reason: {line}"))?;
            lines.push(Rule {
                request,
                field,
                kafka,
                highwater,
                reason: reason.clone(),
            });
        }
        Ok(Self(lines))
    }

    /// Returns the reason for `difference`, or `None` if it is not intended.
    #[must_use]
    pub(crate) fn reason(&self, difference: &Difference) -> Option<&str> {
        let name = difference.request.split(' ').next().unwrap_or_default();
        let is_match = |line: &&Rule| {
            matches_glob(&line.request, name)
                && matches_glob(&line.field, &difference.field)
                && matches_glob(&line.kafka, &difference.kafka)
                && matches_glob(&line.highwater, &difference.highwater)
        };
        self.0
            .iter()
            .find(is_match)
            .map(|line| line.reason.as_str())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn difference(request: &str, kafka: &str) -> Difference {
        Difference {
            request: request.to_owned(),
            field: "error_code".to_owned(),
            kafka: kafka.to_owned(),
            highwater: "87".to_owned(),
            parent: String::new(),
        }
    }

    #[test]
    fn rule_matches_only_the_difference_it_describes() {
        let text = "# The batch is at fault.\nProduce, error_code: -1 | 87\n";
        let intended = IntendedDifferences::parse(text).expect("a file");
        assert_eq!(
            intended.reason(&difference("Produce v9", "-1")),
            Some("The batch is at fault.")
        );
        assert_eq!(intended.reason(&difference("Produce v9", "0")), None);
        assert_eq!(intended.reason(&difference("Fetch v9", "-1")), None);
    }

    #[test]
    fn invalid_rule_is_rejected() {
        assert!(IntendedDifferences::parse("Produce, error_code: -1 | 87\n").is_err());
        assert!(IntendedDifferences::parse("# why\nProduce\n").is_err());
    }

    #[test]
    fn intended_differences_file_is_valid() {
        IntendedDifferences::read().expect("the file of the workspace");
    }
}
