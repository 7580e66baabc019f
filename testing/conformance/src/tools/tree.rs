//! Reads a znode tree with ZooKeeper's own shell.

use std::collections::BTreeMap;
use std::fmt::Write as _;

use super::java::Java;
use crate::Failure;
use crate::harness::process::Output;

/// A znode as the shell reports it.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct ZnodeInfo {
    /// `None` if the znode has no data.
    pub data: Option<String>,
    /// The data version.
    pub version: i32,
    pub is_ephemeral: bool,
}

/// Znodes by path, relative to the chroot.
pub type Tree = BTreeMap<String, ZnodeInfo>;

impl Java {
    /// Reads all znodes under `connect`, which has the format of `zookeeper.connect`. Fails if
    /// znodes disappear during the read.
    pub fn read_znode_tree(&self, connect: &str) -> Result<Tree, Failure> {
        let listed = self.run_shell(connect, "ls -R /\n")?;
        let paths: Vec<&str> = listed
            .lines()
            .filter(|line| line.starts_with('/'))
            .collect();
        let mut commands = String::new();
        for path in &paths {
            let _ = writeln!(commands, "get -s {path}");
        }
        let znodes = parse_znodes(&self.run_shell(connect, &commands)?)?;
        if znodes.len() != paths.len() {
            let (listed, znodes) = (paths.len(), znodes.len());
            return Err(format!("{listed} znodes are listed and {znodes} shown"));
        }
        let paths = paths.into_iter().map(str::to_owned);
        Ok(paths.zip(znodes).collect())
    }

    /// Runs shell commands, one per line, and returns stdout.
    pub fn run_shell(&self, connect: &str, commands: &str) -> Result<String, Failure> {
        self.run_shell_with(connect, commands, "")
            .map(|output| output.text())
    }

    /// Like [`Java::run_shell`], but takes additional JVM options and also returns stderr.
    pub fn run_shell_with(
        &self,
        connect: &str,
        commands: &str,
        jvm_options: &str,
    ) -> Result<Output, Failure> {
        let mut run = self.zookeeper_shell(connect).stdin(commands);
        if !jvm_options.is_empty() {
            run = run.env("JAVA_TOOL_OPTIONS", jvm_options);
        }
        run.output().and_then(Output::require_success)
    }
}

/// Parses the output of `get -s` commands. Each entry ends with its number of children.
fn parse_znodes(printed: &str) -> Result<Vec<ZnodeInfo>, Failure> {
    // The shell's banner ends with this line.
    let begin = "JLine support is disabled\n";
    let (_, mut rest) = printed
        .split_once(begin)
        .ok_or("the shell printed no banner")?;
    let mut all = Vec::new();
    while let Some((data, after)) = rest.split_once("\ncZxid = ") {
        let (stat, next) = after
            .split_once("\nnumChildren = ")
            .ok_or("the stat of a znode has no end")?;
        let value = |name: &str| {
            let found = stat.lines().find_map(|line| line.strip_prefix(name));
            found.ok_or_else(|| format!("the stat of a znode has no {name}"))
        };
        let version = value("dataVersion = ")?;
        all.push(ZnodeInfo {
            data: (data != "null" && !data.is_empty()).then(|| data.to_owned()),
            version: version.parse().map_err(|_| version.to_owned())?,
            is_ephemeral: value("ephemeralOwner = ")? != "0x0",
        });
        rest = next.split_once('\n').map_or("", |(_, rest)| rest);
    }
    Ok(all)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn shell_output_is_parsed_into_znodes() {
        let stat = |version: i32, owner: &str| {
            format!(
                "cZxid = 0x44\n\
                 mtime = Fri\n\
                 dataVersion = {version}\n\
                 ephemeralOwner = {owner}\n\
                 numChildren = 1\n"
            )
        };
        let printed = format!(
            "Welcome\nJLine support is disabled\nnull\n{}{{\"a\":1}}\n{}",
            stat(0, "0x0"),
            stat(3, "0x12")
        );
        let parsed = parse_znodes(&printed).expect("two znodes");
        let znode = |data: Option<&str>, version, is_ephemeral| ZnodeInfo {
            data: data.map(str::to_owned),
            version,
            is_ephemeral,
        };
        assert_eq!(
            parsed,
            [znode(None, 0, false), znode(Some("{\"a\":1}"), 3, true)]
        );
    }
}
