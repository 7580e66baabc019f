//! Reads the steps of a procedure from its page in the manual.

use crate::Failure;
use crate::harness::cluster::Store;

#[derive(PartialEq, Eq, Debug)]
pub(super) enum Step {
    Shell(String),
    /// Adds or replaces lines of every node's `server.properties`.
    Settings(String),
    Start,
    /// Restarts the nodes one by one.
    RollingRestart,
    /// Restarts the applications with their current client files.
    RestartClients,
    /// Waits until all nodes have loaded the files that the previous step changed.
    AwaitReload,
}

/// Returns the steps of the section with the given heading that apply to `store`.
///
/// Code blocks are steps. A comment `<!-- test: … -->` marks a step that the page gives in prose.
pub(super) fn parse_steps(page: &str, heading: &str, store: Store) -> Result<Vec<Step>, Failure> {
    let (_, rest) = page
        .split_once(&format!("\n## {heading}\n"))
        .ok_or_else(|| format!("the page has no section \"{heading}\""))?;
    let mut lines = rest.lines().take_while(|line| !line.starts_with("## "));
    let mut parsed = Vec::new();
    while let Some(line) = lines.next() {
        let text = line.trim_start();
        if let Some(language) = text.strip_prefix("```") {
            let indent = line.len() - text.len();
            let block: Vec<&str> = lines
                .by_ref()
                .take_while(|line| line.trim() != "```")
                .map(|line| line.get(indent..).unwrap_or_default())
                .collect();
            parsed.extend(block_step(language, &block, store)?);
        } else if let Some(marker) = text.strip_prefix("<!-- test: ") {
            match marker.trim_end_matches(" -->") {
                "start" => parsed.push(Step::Start),
                "rolling restart" => parsed.push(Step::RollingRestart),
                "restart clients" => parsed.push(Step::RestartClients),
                "await reload" => parsed.push(Step::AwaitReload),
                other => match other.strip_prefix("section ") {
                    Some(included) => parsed.extend(parse_steps(page, included, store)?),
                    None => return Err(format!("unknown step: {text}")),
                },
            }
        }
    }
    Ok(parsed)
}

fn block_step(language: &str, block: &[&str], store: Store) -> Result<Option<Step>, Failure> {
    let applies = match (language, block.first().copied()) {
        ("sh", _) => return Ok(Some(Step::Shell(block.join("\n")))),
        ("properties", Some("# server.properties")) => true,
        ("properties", Some("# server.properties, with a quorum")) => store == Store::Quorum,
        ("properties", Some("# server.properties, with ZooKeeper")) => store == Store::Zookeeper,
        (_, first) => {
            return Err(format!(
                "unknown {language} block that starts with {first:?}"
            ));
        }
    };
    Ok(applies.then(|| Step::Settings(block[1..].join("\n"))))
}

#[cfg(test)]
mod tests {
    use super::*;

    const PAGE: &str = "# Page\n\n## First\n\n```sh\ntrue\n```\n\n## Second\n\n1. Step\n   <!-- \
                        test: section First -->\n   ```properties\n   # server.properties, with \
                        ZooKeeper\n   a=1\n   ```\n   <!-- test: start -->\n\n## \
                        Third\n\n```yaml\na: 1\n```\n";

    #[test]
    fn steps_include_referenced_sections_for_selected_store() {
        let shell = || Step::Shell("true".to_owned());
        assert_eq!(
            parse_steps(PAGE, "Second", Store::Quorum),
            Ok(vec![shell(), Step::Start])
        );
        assert_eq!(
            parse_steps(PAGE, "Second", Store::Zookeeper),
            Ok(vec![shell(), Step::Settings("a=1".to_owned()), Step::Start])
        );
    }

    #[test]
    fn unknown_block_language_is_rejected() {
        assert!(parse_steps(PAGE, "Third", Store::Quorum).is_err());
    }
}
