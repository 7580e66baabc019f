//! Finds the packages whose tests a change can affect.

use std::collections::BTreeSet;
use std::path::Path;

use crate::workspace::Package;

/// Packages with fast tests that read the sources of other packages.
const SOURCE_READERS: [&str; 2] = ["settings", "xtask"];
/// Packages with tests that read the manual.
const MANUAL_READERS: [&str; 2] = ["conformance", "highwater"];

/// Returns the changed packages and those that depend on them. A file outside the packages affects
/// all of them, unless it is documentation.
pub(super) fn select<'a, 'b>(
    packages: &'a [Package],
    changed_files: impl IntoIterator<Item = &'b str>,
) -> Vec<&'a Package> {
    let mut readers = BTreeSet::from(SOURCE_READERS);
    let mut changed = BTreeSet::new();
    for file in changed_files {
        match packages
            .iter()
            .find(|it| Path::new(file).starts_with(&it.directory))
        {
            Some(package) => changed.extend([&package.name]),
            None if file.starts_with("docs/") || file.ends_with(".md") => {
                readers.extend(MANUAL_READERS);
            }
            None => return packages.iter().collect(),
        }
    }
    while let Some(dependent) = packages.iter().find(|package| {
        !changed.contains(&package.name)
            && package.dependencies.iter().any(|it| changed.contains(it))
    }) {
        changed.insert(&dependent.name);
    }
    let is_affected = |package: &&Package| {
        changed.contains(&package.name)
            || readers.contains(package.name.as_str())
            || package
                .dev_dependencies
                .iter()
                .any(|it| changed.contains(it))
    };
    packages.iter().filter(is_affected).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn affected_by(file: &str) -> String {
        let names = |text: &str| text.split_whitespace().map(str::to_owned).collect();
        let packages = [
            ("highwater", "broker", ""),
            ("broker", "log", "fake"),
            ("log", "", ""),
            ("log-state", "", ""),
            ("fake", "", ""),
            ("xtask", "", ""),
        ]
        .map(|(name, normal, dev)| Package {
            name: name.to_owned(),
            directory: name.into(),
            dependencies: names(normal),
            dev_dependencies: names(dev),
            is_default: true,
        });
        let selected = select(&packages, [file]).into_iter();
        selected
            .map(|it| it.name.as_str())
            .collect::<Vec<_>>()
            .join(" ")
    }

    #[test]
    fn change_affects_transitive_dependents() {
        assert_eq!(affected_by("log/src/lib.rs"), "highwater broker log xtask");
        assert_eq!(affected_by("log-state/src/lib.rs"), "log-state xtask");
    }

    #[test]
    fn dev_dependency_affects_only_its_direct_users() {
        assert_eq!(affected_by("fake/src/lib.rs"), "broker fake xtask");
    }

    #[test]
    fn file_outside_packages_affects_all_unless_it_is_documentation() {
        assert_eq!(
            affected_by("Cargo.lock"),
            "highwater broker log log-state fake xtask"
        );
        assert_eq!(affected_by("docs/commands.md"), "highwater xtask");
    }
}
