//! Tests the log directory lock against other processes. Kafka uses `fcntl`, and earlier Highwater
//! releases use `flock`.

#![allow(clippy::unwrap_used, reason = "tests")]

use std::io::{self, BufRead, BufReader, ErrorKind};
use std::path::Path;
use std::process::{Child, Command, Stdio};
use std::{env, fs};

use environment::Disk;
use environment_os::{DryRunDisk, OsDisk};
use rustix::fs::FlockOperation::NonBlockingLockExclusive;

const TEST_NAME: &str = "lock_excludes_fcntl_and_flock_in_both_directions";
const LOCK_KIND_VAR: &str = "HIGHWATER_TEST_LOCK_KIND";
const LOCK_PATH_VAR: &str = "HIGHWATER_TEST_LOCK_PATH";

/// A child process that tries to take a lock, and holds it until dropped.
struct LockContender {
    child: Child,
    has_lock: bool,
}

impl LockContender {
    fn start(kind: &str, path: &Path) -> Self {
        let mut child = Command::new(env::current_exe().unwrap())
            .args(["--exact", TEST_NAME, "--nocapture"])
            .env(LOCK_KIND_VAR, kind)
            .env(LOCK_PATH_VAR, path)
            .stdin(Stdio::piped())
            .stdout(Stdio::null())
            .stderr(Stdio::piped())
            .spawn()
            .unwrap();
        let mut line = String::new();
        let mut output = BufReader::new(child.stderr.as_mut().unwrap());
        output.read_line(&mut line).unwrap();
        let has_lock = line.trim().parse().unwrap();
        Self { child, has_lock }
    }

    /// The body of the child process.
    fn run(kind: &str) {
        let file = fs::File::create(env::var_os(LOCK_PATH_VAR).unwrap()).unwrap();
        let locked = match kind {
            "fcntl" => rustix::fs::fcntl_lock(&file, NonBlockingLockExclusive),
            _ => rustix::fs::flock(&file, NonBlockingLockExclusive),
        };
        eprintln!("{}", locked.is_ok());
        io::read_to_string(io::stdin()).unwrap();
    }
}

impl Drop for LockContender {
    fn drop(&mut self) {
        // Waiting closes the standard input of the child, which then exits.
        self.child.wait().unwrap();
    }
}

/// This is a single test because a child forked by a parallel test would briefly share its `flock`.
#[test]
fn lock_excludes_fcntl_and_flock_in_both_directions() {
    if let Ok(kind) = env::var(LOCK_KIND_VAR) {
        return LockContender::run(&kind);
    }
    let directory = tempfile::tempdir().unwrap();
    let path = directory.path().join(".lock");
    for kind in ["flock", "fcntl"] {
        let other = LockContender::start(kind, &path);
        assert!(other.has_lock, "{kind}");
        for disk in [&OsDisk as &dyn Disk, &DryRunDisk::default()] {
            let error = disk.lock(&path).err().expect(kind);
            assert_eq!(error.kind(), ErrorKind::WouldBlock);
            assert_eq!(error.to_string(), format!("process {}", other.child.id()));
        }
        drop(other);

        let guard = OsDisk.lock(&path).unwrap();
        assert!(!LockContender::start(kind, &path).has_lock, "{kind}");
        // Closing any descriptor of the file would release this process's `fcntl` lock.
        assert!(OsDisk.lock(&path).is_err());
        assert!(DryRunDisk::default().lock(&path).is_err());
        assert!(!LockContender::start(kind, &path).has_lock, "{kind}");
        drop(guard);
        assert!(LockContender::start(kind, &path).has_lock, "{kind}");
    }
}
