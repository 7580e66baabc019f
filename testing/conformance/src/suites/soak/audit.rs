//! Checks the audit logs of the soak test, which the nodes write while they are killed and paused.

use serde_json::Value;

use super::NODES;
use crate::Failure;
use crate::harness::cluster::Cluster;

/// File name of the audit log in each node's directory.
pub(super) const AUDIT_FILE: &str = "audit.log";

/// Events and actions that every run must log. Only their presence is checked, because a kill can
/// lose individual lines.
const EXPECTED_EVENTS: [(&str, &str); 4] = [
    ("event", "login"),
    ("action", "create_topic"),
    ("action", "delete_topic"),
    ("action", "reassign_partition"),
];

/// Returns the problems in all nodes' audit logs. The nodes may still be writing.
pub(super) fn violations(cluster: &mut Cluster) -> Result<Vec<Failure>, Failure> {
    let mut lines = Vec::new();
    for id in NODES {
        let path = cluster.node(id)?.dir().join(AUDIT_FILE);
        let text = std::fs::read_to_string(&path)
            .map_err(|error| format!("{}: {error}", path.display()))?;
        for line in text
            .split_inclusive('\n')
            .filter(|line| line.ends_with('\n'))
        {
            let parsed = serde_json::from_str::<Value>(line);
            lines.push(parsed.map_err(|error| {
                format!("node {id} wrote the invalid audit line {line}: {error}")
            })?);
        }
    }
    // Every client has the permissions that it needs.
    let is_unexpected = |line: &&Value| {
        matches!(
            line["event"].as_str(),
            Some("denied" | "login_refused" | "lost")
        )
    };
    let unexpected = lines
        .iter()
        .filter(is_unexpected)
        .take(3)
        .map(|line| format!("unexpected audit line {line}"));
    let missing = EXPECTED_EVENTS
        .into_iter()
        .filter(|(field, value)| lines.iter().all(|line| line[field] != *value))
        .map(|(field, value)| format!("no audit line has the {field} {value}"));
    Ok(unexpected.chain(missing).collect())
}
