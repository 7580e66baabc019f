//! Builds the Debian package with `dpkg-deb`.

use std::fs;
use std::os::unix::fs::PermissionsExt as _;
use std::path::{Path, PathBuf};

use devtools::write_file;

use crate::harness::process::{Output, Run};
use crate::root;

use super::release::{Release, VERSION, copy_file};

/// The directory to which `postinst` copies the settings on first installation.
const CONFIG_DIR: &str = "etc/highwater";
const MAINTAINER_SCRIPTS: [&str; 3] = ["postinst", "prerm", "postrm"];

/// Release files and their installation paths.
const INSTALL_PATHS: [(&str, &str); 9] = [
    ("highwater", "usr/bin/highwater"),
    ("server.properties", "usr/share/highwater/server.properties"),
    (
        "highwater.service",
        "usr/lib/systemd/system/highwater.service",
    ),
    ("LICENSE", "usr/share/doc/highwater/LICENSE"),
    ("NOTICE", "usr/share/doc/highwater/copyright"),
    (
        "THIRD-PARTY-LICENSES",
        "usr/share/doc/highwater/THIRD-PARTY-LICENSES",
    ),
    (
        "completions/bash",
        "usr/share/bash-completion/completions/highwater",
    ),
    (
        "completions/fish",
        "usr/share/fish/vendor_completions.d/highwater.fish",
    ),
    (
        "completions/zsh",
        "usr/share/zsh/vendor-completions/_highwater",
    ),
];

impl Release {
    /// Builds the package and returns its path.
    pub(super) fn build_deb(&self) -> Result<PathBuf, String> {
        let tree = self.packages_dir().join("deb");
        drop(fs::remove_dir_all(&tree));
        for (from, to) in INSTALL_PATHS {
            copy_file(&self.dir.join(from), &tree.join(to))?;
        }
        fs::create_dir_all(tree.join(CONFIG_DIR)).map_err(|error| error.to_string())?;
        let pages = tree.join("usr/share/man/man1");
        for page in list_files(&self.dir.join("man"))? {
            copy_file(&page, &pages.join(page.file_name().unwrap_or_default()))?;
        }
        run_command(Run::new("gzip").args(["-9n"]).args(list_files(&pages)?))?;
        let architecture = run_command(Run::new("dpkg").args(["--print-architecture"]))?;
        let architecture = architecture.trim();
        let control = render_control_file(architecture, &tree)?;
        write_file(&tree.join("DEBIAN/control"), &control)?;
        for script in MAINTAINER_SCRIPTS {
            let to = tree.join("DEBIAN").join(script);
            copy_file(&root().join("packaging").join(script), &to)?;
            let executable = fs::Permissions::from_mode(0o755);
            fs::set_permissions(&to, executable).map_err(|error| error.to_string())?;
        }
        let package = format!("highwater_{VERSION}_{architecture}.deb");
        let package = self.packages_dir().join(package);
        let build = ["--root-owner-group", "-Zxz", "--build"];
        run_command(Run::new("dpkg-deb").args(build).args([&tree, &package]))?;
        fs::remove_dir_all(&tree).map_err(|error| error.to_string())?;
        Ok(package)
    }
}

fn render_control_file(architecture: &str, tree: &Path) -> Result<String, String> {
    let binary = fs::read(tree.join("usr/bin/highwater")).map_err(|error| error.to_string())?;
    let glibc =
        newest_glibc_version(&binary).ok_or("the binary does not name the glibc that it needs")?;
    let size = run_command(Run::new("du").args(["-sk"]).args([tree]))?;
    let size = size.split_whitespace().next().unwrap_or("0");
    Ok(format!(
        "Package: highwater\nVersion: {VERSION}\nArchitecture: {architecture}\nMaintainer: \
         Highwater contributors\nDepends: libc6 (>= {glibc}), libgcc-s1, passwd\nInstalled-Size: \
         {size}\nSection: net\nPriority: optional\nDescription: replicated, partitioned log that \
         speaks Kafka's protocol\n Broker, controller and command line in one binary, without \
         Java.\n Kafka's clients, tools and server.properties work unchanged.\n"
    ))
}

/// Returns the newest glibc symbol version that `binary` references.
fn newest_glibc_version(binary: &[u8]) -> Option<String> {
    let prefix = b"\0GLIBC_2.";
    let after = binary.windows(prefix.len()).enumerate();
    let after = after.filter(|(_, bytes)| bytes == prefix);
    let minor = after.filter_map(|(at, _)| {
        let rest = binary.get(at + prefix.len()..)?;
        let digits: Vec<u8> = rest
            .iter()
            .copied()
            .take_while(u8::is_ascii_digit)
            .collect();
        String::from_utf8(digits).ok()?.parse::<u32>().ok()
    });
    minor.max().map(|minor| format!("2.{minor}"))
}

fn list_files(dir: &Path) -> Result<Vec<PathBuf>, String> {
    let listed = fs::read_dir(dir).map_err(|error| format!("{}: {error}", dir.display()))?;
    Ok(listed.flatten().map(|entry| entry.path()).collect())
}

fn run_command(run: Run) -> Result<String, String> {
    run.output()
        .and_then(Output::require_success)
        .map(|output| output.text())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn newest_glibc_version_is_found_in_binary() {
        let binary = b"x\0GLIBC_2.9\0GLIBC_2.34\0GLIBC_2.2.5\0GLIBC_PRIVATE\0";
        assert_eq!(newest_glibc_version(binary).as_deref(), Some("2.34"));
        assert_eq!(newest_glibc_version(b"static"), None);
    }
}
