//! Tests the mount ID, which determines whether unflushed writes can have survived a restart.

#![allow(clippy::unwrap_used, reason = "tests")]

use std::path::Path;
use std::process::Command;
use std::{env, fs};

use environment::Disk;
use environment_os::OsDisk;
use rustix::fs::{AtFlags, CWD, StatxFlags};

/// Set in the child process that runs in its own mount namespace.
const IN_NAMESPACE_VAR: &str = "HIGHWATER_TEST_IN_MOUNT_NAMESPACE";

fn mount_id_of(path: &Path) -> String {
    OsDisk.boot_and_mount_id(path).unwrap()
}

fn run(command: &mut Command) {
    assert!(command.status().unwrap().success(), "{command:?}");
}

fn unshare_command() -> Command {
    let mut command = Command::new("unshare");
    command.args(["--user", "--map-root-user", "--mount"]);
    command
}

#[test]
#[ignore = "needs unprivileged mount namespaces"]
fn remounted_volume_has_a_new_id() {
    if env::var_os(IN_NAMESPACE_VAR).is_none() {
        run(unshare_command()
            .arg(env::current_exe().unwrap())
            .args(["--ignored", "--exact", "remounted_volume_has_a_new_id"])
            .env(IN_NAMESPACE_VAR, "1"));
        return;
    }
    let (disk, volume) = (tempfile::tempdir().unwrap(), tempfile::tempdir().unwrap());
    let mut ids = Vec::new();
    for _ in 0..5 {
        run(Command::new("mount")
            .arg("--bind")
            .args([disk.path(), volume.path()]));
        let mounted = mount_id_of(volume.path());
        run(Command::new("umount").arg(volume.path()));
        assert!(!ids.contains(&mounted), "{mounted} was reused");
        ids.push(mounted);
    }
}

#[test]
fn mount_id_never_matches_format_of_earlier_releases() {
    let directory = tempfile::tempdir().unwrap();
    let boot = fs::read_to_string("/proc/sys/kernel/random/boot_id").unwrap();
    let stat =
        rustix::fs::statx(CWD, directory.path(), AtFlags::empty(), StatxFlags::MNT_ID).unwrap();
    let (mount, major, minor) = (stat.stx_mnt_id, stat.stx_dev_major, stat.stx_dev_minor);
    let id = mount_id_of(directory.path());
    assert_ne!(id, format!("{} {mount} {major}:{minor}", boot.trim()));
    assert_eq!(id.split(' ').next(), Some(boot.trim()));
}

#[test]
fn directory_replaced_by_a_copy_has_a_new_id() {
    let parent = tempfile::tempdir().unwrap();
    let path = parent.path().join("logs");
    fs::create_dir(&path).unwrap();
    let original = mount_id_of(&path);
    fs::rename(&path, parent.path().join("original")).unwrap();
    fs::create_dir(&path).unwrap();
    assert_ne!(mount_id_of(&path), original);
}
