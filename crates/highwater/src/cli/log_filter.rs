//! Parses log filters such as `warn,broker=debug`.
//!
//! The target of a log line is the path of the module that writes it. Filters that were written
//! for an earlier release keep working after a module has moved.

use tracing_subscriber::filter::Targets;

/// Modules that write log lines and have moved since a release. Each line has the former path and
/// the current path.
const MOVED_MODULES: &str = include_str!("moved_modules.txt");

fn moved_modules() -> impl Iterator<Item = (&'static str, &'static str)> {
    MOVED_MODULES
        .lines()
        .filter_map(|line| line.split_once(' '))
}

/// Returns `None` if the filter is invalid.
pub(super) fn parse(filter: &str) -> Option<Targets> {
    let parsed: Targets = filter.parse().ok()?;
    let mut targets = parsed.clone();
    for (former, current) in moved_modules() {
        // The `replicas` crate was split from `broker` before 0.2.0. The filter `broker` does not
        // select it; only a filter that names one of its former modules does.
        let needs_module = former.starts_with("broker::") && current.starts_with("replicas::");
        let selects_former =
            |prefix: &str| former.starts_with(prefix) && (!needs_module || prefix.contains("::"));
        let most_specific = parsed
            .iter()
            .filter(|(prefix, _)| selects_former(prefix) || current.starts_with(prefix))
            .max_by_key(|(prefix, _)| prefix.len());
        if let Some((prefix, level)) = most_specific
            && !current.starts_with(prefix)
        {
            targets = targets.with_target(current, level);
        }
    }
    Some(targets)
}

#[cfg(test)]
mod tests {
    use std::path::{Path, PathBuf};

    use tracing::Level;

    use super::*;

    fn enables_debug(filter: &str, target: &str) -> bool {
        parse(filter).unwrap().would_enable(target, &Level::DEBUG)
    }

    #[test]
    fn crate_filter_selects_modules_of_last_release() {
        assert!(enables_debug(
            "coordination=debug",
            "metadata_store::zookeeper::election"
        ));
        assert!(enables_debug(
            "debug,broker=warn",
            "replicas::partitions::hosting"
        ));
    }

    #[test]
    fn filter_with_old_module_path_matches_moved_module() {
        for (former, current) in moved_modules() {
            assert!(enables_debug(&format!("warn,{former}=debug"), current));
            assert!(!enables_debug(&format!("debug,{former}=warn"), current));
            assert!(!enables_debug("warn", current));
        }
    }

    #[test]
    fn most_specific_directive_wins() {
        let lifecycle = "broker::cluster::lifecycle";
        assert!(enables_debug(
            "broker=warn,broker::lifecycle=debug",
            lifecycle
        ));
        assert!(enables_debug(
            "broker=warn,broker::cluster=debug",
            lifecycle
        ));
        assert!(!enables_debug("broker::lifecycle=debug", "broker::records"));
    }

    #[test]
    fn moved_modules_exist() {
        let crates = Path::new(env!("CARGO_MANIFEST_DIR")).join("..");
        let groups = crates.read_dir().unwrap().map(|it| it.unwrap().path());
        let parents: Vec<PathBuf> = groups.chain([crates.clone()]).collect();
        for (_, current) in moved_modules() {
            let (name, module) = current.split_once("::").unwrap_or((current, "lib"));
            let path = format!(
                "{}/src/{}",
                name.replace('_', "-"),
                module.replace("::", "/")
            );
            let exists = |parent: &PathBuf| {
                parent.join(format!("{path}.rs")).exists() || parent.join(&path).exists()
            };
            assert!(parents.iter().any(exists), "{current} has moved again");
        }
    }
}
