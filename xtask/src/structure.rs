//! Rules that keep the broker in parts: how large `Broker` may grow, and what its handlers may use.

use std::fs;
use std::path::Path;

use conformance::root;

/// Fields of the type that connects the parts of a broker.
const BROKER_FIELDS_MAX: usize = 9;
/// Its methods, in all files.
const BROKER_METHODS_MAX: usize = 39;

/// Checks every source file of the workspace.
pub(crate) fn check() -> Result<(), String> {
    let mut sources = Vec::new();
    read(&root().join("crates"), &mut sources)?;
    let problems = problems(&sources);
    if problems.is_empty() {
        Ok(())
    } else {
        Err(problems.join("\n"))
    }
}

/// Gathers the paths and texts of all source files below a folder.
fn read(folder: &Path, sources: &mut Vec<(String, String)>) -> Result<(), String> {
    let entries = fs::read_dir(folder).map_err(|error| error.to_string())?;
    for path in entries.flatten().map(|entry| entry.path()) {
        if path.is_dir() {
            read(&path, sources)?;
        } else if path.extension().is_some_and(|extension| extension == "rs") {
            let text = fs::read_to_string(&path).map_err(|error| error.to_string())?;
            sources.push((path.display().to_string(), text));
        }
    }
    Ok(())
}

fn problems(sources: &[(String, String)]) -> Vec<String> {
    let mut problems = Vec::new();
    let (mut fields, mut methods) = (0, 0);
    for (path, text) in sources {
        if text.contains("clippy::too_many_arguments") {
            problems.push(format!(
                "{path}: an exception for too many arguments: group those that belong together in a type"
            ));
        }
        if !path.contains("crates/broker/broker/src/") {
            continue;
        }
        fields += lines_within(text, "pub struct Broker {", "    pub(crate) ");
        methods += lines_within(text, "impl Broker {", "    fn ")
            + lines_within(text, "impl Broker {", "    pub fn ")
            + lines_within(text, "impl Broker {", "    pub(crate) fn ");
        let without_spaces: String = text.split_whitespace().collect();
        let asks_image = ["image.topic(", "image.topics("]
            .iter()
            .any(|call| without_spaces.contains(call));
        if path.contains("/handlers/") && asks_image {
            problems.push(format!(
                "{path}: a handler takes topics from the image: take them from `access::Topics`, which knows what clients may do"
            ));
        }
    }
    for (count, max, what) in [
        (fields, BROKER_FIELDS_MAX, "fields"),
        (methods, BROKER_METHODS_MAX, "methods"),
    ] {
        if count > max {
            problems.push(format!(
                "Broker has {count} {what} of at most {max}: give the new ones to a part of it"
            ));
        }
    }
    problems
}

/// Lines that begin with `start`, in all blocks that begin with the line `opening`.
fn lines_within(text: &str, opening: &str, start: &str) -> usize {
    let mut count = 0;
    let mut is_within = false;
    for line in text.lines() {
        if line == opening {
            is_within = true;
        } else if line == "}" {
            is_within = false;
        } else if is_within && line.starts_with(start) {
            count += 1;
        }
    }
    count
}

#[cfg(test)]
mod tests {
    use super::*;

    fn found(path: &str, text: &str) -> Vec<String> {
        problems(&[(format!("/w/crates/broker/{path}"), text.to_owned())])
    }

    #[test]
    fn each_rule_finds_what_it_is_for() {
        let nothing: [String; 0] = [];
        let small =
            "pub struct Broker {\n    pub(crate) a: A,\n}\n\nimpl Broker {\n    pub fn b() {}\n}\n";
        assert_eq!(found("broker/src/broker.rs", small), nothing);
        let fields = "    pub(crate) a: A,\n".repeat(BROKER_FIELDS_MAX + 1);
        let large = format!("pub struct Broker {{\n{fields}}}\n");
        assert!(found("broker/src/broker.rs", &large)[0].contains("10 fields"));
        let methods = "    fn b() {\n    }\n".repeat(BROKER_METHODS_MAX + 1);
        let large = format!("impl Broker {{\n{methods}}}\n");
        assert!(found("broker/src/a.rs", &large)[0].contains("40 methods"));

        let asks = "let known = image\n    .topic(name);\n";
        assert_eq!(found("broker/src/handlers/a.rs", asks).len(), 1);
        assert_eq!(found("broker/src/access.rs", asks), nothing);
        let exception = concat!("#[allow(clippy::too_many", "_arguments)]\n");
        assert_eq!(found("node/src/a.rs", exception).len(), 1);
    }
}
