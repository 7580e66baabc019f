//! An isolated Debian system with its own root file system and network, and systemd as PID 1. It
//! does not modify the host.

use std::os::unix::fs::PermissionsExt as _;
use std::path::{Path, PathBuf};
use std::time::Duration;

use crate::harness::cluster::until;
use crate::harness::process::{BackgroundProcess, Output, Run, send_signal};
use crate::tools::debian;
use crate::{Failure, target};

/// Timeout for systemd to accept commands.
const BOOT_TIMEOUT: Duration = Duration::from_secs(60);

/// Directory in the guest system that receives files from the host.
const UPLOAD_DIR: &str = "/var/tmp/uploads";

/// Sets up the mounts in new namespaces and executes systemd. The arguments are the base root file
/// system, a directory for the overlay, and the host name.
const BOOT_SCRIPT: &str = r#"set -e
base=$1 changes=$2
mount --make-rprivate /
mount -t overlay -o "lowerdir=$base,upperdir=$changes/upper,workdir=$changes/work" overlay "$changes/root"
cd "$changes/root"
mount -t proc proc proc
mount --bind proc/sys proc/sys
mount -o remount,bind,ro proc/sys
mount -t sysfs -o ro sysfs sys
mount -t tmpfs tmpfs sys/fs/cgroup
mount -t cgroup2 cgroup2 sys/fs/cgroup
mount -t tmpfs -o mode=755 tmpfs run
mount -t tmpfs -o mode=755 tmpfs dev
for device in null zero full random urandom tty; do
    touch dev/$device
    mount --bind /dev/$device dev/$device
done
ln -s /proc/self/fd dev/fd
mkdir dev/shm
echo "$3" > etc/hostname
echo '127.0.0.1 localhost' > etc/hosts
ip link set lo up
exec env -i container=highwater PATH=/usr/sbin:/usr/bin chroot . /usr/lib/systemd/systemd --unit=highwater-test.target --show-status=no
"#;

/// The boot target. It starts the journal, but nothing that touches hardware or kernel settings.
const BOOT_TARGET_UNIT: &str =
    "[Unit]\nWants=systemd-journald.service\nAfter=systemd-journald.service\n";

/// A running guest system. Dropping it stops the system and deletes its files.
#[derive(Debug)]
pub(super) struct System {
    name: String,
    dir: PathBuf,
    namespaces: BackgroundProcess,
    /// Host PID of the guest's init process.
    init_pid: u32,
}

impl System {
    /// Boots a system with host name `name` in the given network namespace, or without a network.
    pub(super) fn boot(name: &str, network: Option<&str>) -> Result<Self, Failure> {
        let base = debian().map_err(|missing| missing.to_string())?;
        let unique = format!("{}-{name}", std::process::id());
        let dir = target().join("systems").join(unique);
        for part in ["upper/etc/systemd/system", "work", "root"] {
            let result = std::fs::create_dir_all(dir.join(part));
            result.map_err(|error| error.to_string())?;
        }
        let unit = dir.join("upper/etc/systemd/system/highwater-test.target");
        std::fs::write(unit, BOOT_TARGET_UNIT).map_err(|error| error.to_string())?;
        let separate = ["--mount", "--pid", "--fork", "--cgroup", "--ipc", "--uts"];
        let mut run = Run::new("unshare").args(separate);
        if network.is_none() {
            run = run.args(["--net"]);
        }
        run = run.args(["sh", "-c", BOOT_SCRIPT, "sh"]);
        run = run.args([&base, &dir]).args([name]);
        if let Some(network) = network {
            run = run.wrapped_in(&["ip", "netns", "exec", network]);
        }
        let namespaces = run.start(&dir.join("log"))?;
        let init_pid = until(BOOT_TIMEOUT, "the init process starts", || {
            Ok(child_pid(namespaces.id()))
        });
        let mut system = Self {
            name: name.to_owned(),
            dir,
            init_pid: init_pid.unwrap_or_default(),
            namespaces,
        };
        let ready = until(BOOT_TIMEOUT, "systemd accepts commands", || {
            let state = system.run(&["systemctl", "is-system-running"]).output()?;
            let state = state.text();
            Ok(["running", "degraded"]
                .contains(&state.trim())
                .then_some(()))
        });
        match ready {
            Ok(()) => Ok(system),
            Err(reason) => {
                let log = system.namespaces.log_text();
                system.shut_down();
                Err(format!("{reason}: {log}"))
            }
        }
    }

    /// Returns a command that runs as root in the guest.
    pub(super) fn run(&self, command: &[&str]) -> Run {
        let init_pid = self.init_pid.to_string();
        Run::new("nsenter")
            .args(["--target", &init_pid, "--all", "--root", "--wd", "--"])
            .args(["env", "-i", "PATH=/usr/sbin:/usr/bin", "LANG=C.UTF-8"])
            .args(["DEBIAN_FRONTEND=noninteractive"])
            .args(command)
            .timeout_seconds(200)
    }

    /// Runs a shell command in the guest and returns its trimmed output.
    pub(super) fn shell(&self, command: &str) -> Result<String, Failure> {
        let output = self.run(&["sh", "-c", command]).output()?.require_success();
        match output {
            Ok(output) => Ok(output.text().trim().to_owned()),
            Err(reason) => Err(format!("{}: {command}: {reason}", self.name)),
        }
    }

    /// Copies a file into the guest system and returns its path there.
    pub(super) fn upload(&self, file: &Path) -> Result<String, Failure> {
        let name = file.file_name().unwrap_or_default().to_string_lossy();
        let content = std::fs::read(file);
        let content = content.map_err(|error| format!("{}: {error}", file.display()))?;
        let is_program = std::fs::metadata(file).is_ok_and(|it| it.permissions().mode() & 1 != 0);
        let mode = if is_program { "755" } else { "644" };
        let path = format!("{UPLOAD_DIR}/{name}");
        let install = ["install", "-D", "--mode", mode, "/dev/stdin", &path];
        self.run(&install)
            .stdin(content)
            .output()
            .and_then(Output::require_success)?;
        Ok(path)
    }

    fn shut_down(&mut self) {
        // Killing init kills every process in its PID namespace.
        if self.init_pid != 0 {
            drop(send_signal(self.init_pid, "KILL"));
        }
        let _ = self.namespaces.wait(BOOT_TIMEOUT);
        drop(std::fs::remove_dir_all(&self.dir));
    }
}

impl Drop for System {
    fn drop(&mut self) {
        self.shut_down();
    }
}

/// Returns the PID of a process's only child.
fn child_pid(process: u32) -> Option<u32> {
    let path = format!("/proc/{process}/task/{process}/children");
    std::fs::read_to_string(path).ok()?.trim().parse().ok()
}
