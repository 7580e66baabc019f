//! `highwater --version`. The package check covers the commit that a `dist` build takes from Git.

use crate::nodes::highwater;

#[test]
fn version_includes_the_commit_if_it_is_known() {
    let commit = option_env!("HIGHWATER_COMMIT").filter(|commit| !commit.is_empty());
    let suffix = commit.map_or_else(String::new, |commit| format!(" ({commit})"));
    let output = highwater().arg("--version").output().unwrap();
    assert!(output.status.success());
    assert_eq!(
        String::from_utf8_lossy(&output.stdout),
        format!("highwater {}{suffix}\n", env!("CARGO_PKG_VERSION"))
    );
}
