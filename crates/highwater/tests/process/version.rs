//! `highwater --version`.

use std::process::Command;

/// Returns the output of a command that succeeded.
fn stdout(program: &str, arguments: &[&str]) -> Option<String> {
    let output = Command::new(program).args(arguments).output().ok()?;
    let text = String::from_utf8(output.stdout).ok()?;
    output.status.success().then(|| text.trim().to_owned())
}

#[test]
fn version_includes_the_commit_if_it_is_known() {
    let prefix = stdout("git", &["rev-parse", "--show-prefix"]);
    let commit = match option_env!("HIGHWATER_COMMIT") {
        Some(commit) if !commit.is_empty() => Some(commit.to_owned()),
        _ if prefix.as_deref() == Some("crates/highwater/") => {
            stdout("git", &["rev-parse", "--short=7", "HEAD"])
        }
        _ => None,
    };
    let suffix = commit.map_or_else(String::new, |commit| format!(" ({commit})"));
    assert_eq!(
        stdout(env!("CARGO_BIN_EXE_highwater"), &["--version"]),
        Some(format!("highwater {}{suffix}", env!("CARGO_PKG_VERSION")))
    );
}
