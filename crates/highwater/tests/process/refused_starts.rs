//! Tests that `highwater server` rejects bad input with a helpful message and leaves the disk
//! unchanged.

use std::collections::BTreeMap;
use std::fs::{self, File, Permissions};
use std::net::TcpListener;
use std::os::unix::fs::{MetadataExt as _, PermissionsExt as _};
use std::os::unix::process::CommandExt as _;
use std::path::PathBuf;
use std::process::{Command, Stdio};
use std::time::SystemTime;

/// The unprivileged user that runs the binary if the tests run as root.
const NOBODY: u32 = 65534;

/// A temporary directory with a properties file and the other files of a test case.
struct Fixture {
    dir: tempfile::TempDir,
    /// Locks and sockets that must stay open while the binary runs.
    open_resources: Vec<Box<dyn std::any::Any>>,
}

/// The content, permissions and modification time of every file below a directory.
type FileSnapshot = BTreeMap<PathBuf, (Vec<u8>, u32, SystemTime)>;

impl Fixture {
    fn new() -> Self {
        let dir = tempfile::tempdir().expect("a directory");
        let fixture = Self {
            dir,
            open_resources: Vec::new(),
        };
        fixture.chmod("", 0o777);
        fixture
    }

    fn path(&self, name: &str) -> PathBuf {
        self.dir.path().join(name)
    }

    fn write(&self, name: &str, content: &str) {
        let path = self.path(name);
        let parent = path.parent().expect("below the directory");
        fs::create_dir_all(parent).expect("created");
        fs::set_permissions(parent, Permissions::from_mode(0o777)).expect("set");
        fs::write(&path, content).expect("written");
        fs::set_permissions(path, Permissions::from_mode(0o666)).expect("set");
    }

    fn chmod(&self, name: &str, mode: u32) {
        fs::set_permissions(self.path(name), Permissions::from_mode(mode)).expect("set");
    }

    /// Writes a valid properties file, followed by `overrides`. `DIR` stands for the fixture's
    /// directory.
    fn configure(&self, overrides: &str) {
        let text = format!(
            "node.id=1\nlisteners=PLAINTEXT://127.0.0.1:0\nlog.dirs=DIR/data\n{overrides}\n"
        );
        let dir = self.dir.path().display().to_string();
        self.write("server.properties", &text.replace("DIR", &dir));
    }

    fn snapshot_files(&self) -> FileSnapshot {
        let mut tree = FileSnapshot::new();
        let mut pending = vec![self.dir.path().to_owned()];
        while let Some(path) = pending.pop() {
            let metadata = fs::metadata(&path).expect("there");
            let content = match metadata.is_dir() {
                true => {
                    let entries = fs::read_dir(&path).into_iter().flatten().flatten();
                    pending.extend(entries.map(|entry| entry.path()));
                    Vec::new()
                }
                false => fs::read(&path).unwrap_or_default(),
            };
            let changed = metadata.modified().expect("known");
            tree.insert(path, (content, metadata.mode(), changed));
        }
        tree
    }

    /// Runs the binary without privileges, and returns its exit code and all output.
    fn run(&self, command: &[&str]) -> (Option<i32>, String) {
        // Use a timeout in case the node starts unexpectedly.
        let mut process = Command::new("timeout");
        process.args(["30", env!("CARGO_BIN_EXE_highwater")]);
        process.args(command).stdin(Stdio::null());
        if fs::metadata(self.dir.path()).expect("there").uid() == 0 {
            process.uid(NOBODY).gid(NOBODY);
        }
        let output = process.output().expect("it runs");
        let printed = [output.stdout, output.stderr].concat();
        let printed = String::from_utf8_lossy(&printed).into_owned();
        (output.status.code(), printed)
    }
}

/// A bad input, with the expected exit code and message fragments.
struct BadInputCase {
    name: &'static str,
    prepare: fn(&mut Fixture),
    code: i32,
    expected: &'static [&'static str],
    /// Whether `config check` also reports the error. `false` for conflicts with other running
    /// processes, which it does not check.
    fails_config_check: bool,
}

const fn case(
    name: &'static str,
    code: i32,
    prepare: fn(&mut Fixture),
    expected: &'static [&'static str],
) -> BadInputCase {
    BadInputCase {
        name,
        prepare,
        code,
        expected,
        fails_config_check: true,
    }
}

const CASES: &[BadInputCase] = &[
    case(
        "no such file",
        2,
        |_| {},
        &["server.properties: there is no such file", "highwater dev"],
    ),
    case(
        "a directory instead of the file",
        2,
        |fixture| fixture.write("server.properties/server.properties", ""),
        &["it is a directory", "server.properties/server.properties"],
    ),
    case(
        "a file that may not be read",
        2,
        |fixture| {
            fixture.configure("");
            fixture.chmod("server.properties", 0o200);
        },
        &["permission denied", "read access"],
    ),
    case(
        "a listener without a protocol",
        2,
        |fixture| fixture.configure("listeners=INTERNAL://127.0.0.1:9092"),
        &[
            "INTERNAL",
            "INTERNAL:PLAINTEXT",
            "listener.security.protocol.map",
        ],
    ),
    case(
        "an address without a name",
        2,
        |fixture| fixture.configure("listeners=127.0.0.1:9092"),
        &[
            "Invalid value 127.0.0.1:9092 for configuration listeners",
            "NAME://host:port",
        ],
    ),
    case(
        "two listeners on one port",
        2,
        |fixture| {
            fixture.configure(
                "listeners=PLAINTEXT://:9092,CONTROLLER://:9092\n\
                 controller.listener.names=CONTROLLER",
            )
        },
        &["CONTROLLER://:9092", "different port"],
    ),
    case(
        "a misspelt key without which the node would start another cluster",
        2,
        |fixture| fixture.configure("zookeper.connect=127.0.0.1:2181"),
        &[
            "no setting zookeper.connect",
            "Did you mean zookeeper.connect?",
        ],
    ),
    case(
        "an address of another machine",
        1,
        |fixture| fixture.configure("listeners=PLAINTEXT://192.0.2.1:9092"),
        &[
            "192.0.2.1 is not an address of this machine",
            "Set listeners",
        ],
    ),
    case(
        "a directory of another node",
        1,
        |fixture| {
            fixture.configure("log.dirs=DIR/new,DIR/data");
            fixture.write(
                "data/meta.properties",
                "version=1\nnode.id=2\ncluster.id=one\n",
            );
        },
        &[
            "data belongs to node.id=2, but node.id here is 1",
            "log.dirs",
        ],
    ),
    case(
        "directories of two clusters",
        1,
        |fixture| {
            fixture.configure("log.dirs=DIR/data,DIR/more");
            fixture.write(
                "data/meta.properties",
                "version=1\nnode.id=1\ncluster.id=one\n",
            );
            fixture.write(
                "more/meta.properties",
                "version=1\nnode.id=1\ncluster.id=two\n",
            );
        },
        &["more belongs to cluster.id=two", "cluster.id=one"],
    ),
    case(
        "partitions of an unknown cluster",
        1,
        |fixture| {
            fixture.configure("");
            fixture.write("data/orders-0/00000000000000000000.log", "");
            fixture.chmod("data", 0o777);
        },
        &["no meta.properties", "restore the file"],
    ),
    case(
        "a directory that may not be read",
        1,
        |fixture| {
            fixture.configure("");
            fixture.write(
                "data/meta.properties",
                "version=1\nnode.id=1\ncluster.id=one\n",
            );
            fixture.chmod("data", 0o000);
        },
        &["data", "Permission denied", "read and write access"],
    ),
    case(
        "a directory that may not be written",
        1,
        |fixture| {
            fixture.configure("");
            fixture.write(
                "data/meta.properties",
                "version=1\nnode.id=1\ncluster.id=one\n",
            );
            fixture.chmod("data", 0o555);
        },
        &["data", "Permission denied", "read and write access"],
    ),
    case(
        "a file instead of the directory",
        1,
        |fixture| {
            fixture.configure("");
            fixture.write("data", "");
        },
        &["data", "Set log.dirs to a directory"],
    ),
    BadInputCase {
        fails_config_check: false,
        ..case(
            "a directory that another process uses",
            1,
            |fixture| {
                fixture.configure("");
                fixture.write("data/.lock", "");
                let lock = File::open(fixture.path("data/.lock")).expect("there");
                lock.lock().expect("free");
                fixture.open_resources.push(Box::new(lock));
            },
            &["data is in use: it is held by process", "Stop that process"],
        )
    },
    BadInputCase {
        fails_config_check: false,
        ..case(
            "a port that another process uses",
            1,
            |fixture| {
                let other = TcpListener::bind("127.0.0.1:0").expect("a free port");
                let port = other.local_addr().expect("known").port();
                fixture.configure(&format!("listeners=PLAINTEXT://127.0.0.1:{port}"));
                fixture.open_resources.push(Box::new(other));
            },
            &["another process uses this port", "ss -ltnp", "listeners"],
        )
    },
];

/// Runs a command, and returns any mismatches in its exit code or output, and any changes on disk.
fn run_and_check(
    fixture: &Fixture,
    case: &BadInputCase,
    command: &[&str],
    code: i32,
) -> Vec<String> {
    let before = fixture.snapshot_files();
    let (exit_code, printed) = fixture.run(command);
    let missing = case
        .expected
        .iter()
        .filter(|text| !printed.contains(**text));
    let mut problems: Vec<String> = missing.map(|text| format!("{text:?} is missing")).collect();
    let noise = ["Some(", "panicked", "Error {"];
    let noise = noise.iter().filter(|text| printed.contains(**text));
    problems.extend(noise.map(|text| format!("{text:?} is printed")));
    if exit_code != Some(code) {
        problems.push(format!("the exit code is {exit_code:?} instead of {code}"));
    }
    if fixture.snapshot_files() != before {
        problems.push("the disk has changed".to_owned());
    }
    match problems.is_empty() {
        true => problems,
        false => vec![format!(
            "{}: {command:?}: {problems:#?}\n{printed}",
            case.name
        )],
    }
}

#[test]
fn startup_with_bad_input_fails_without_modifying_files() {
    let mut failures = Vec::new();
    for case in CASES {
        let mut fixture = Fixture::new();
        (case.prepare)(&mut fixture);
        let file = fixture.path("server.properties").display().to_string();
        failures.extend(run_and_check(&fixture, case, &["server", &file], case.code));
        if case.fails_config_check {
            failures.extend(run_and_check(
                &fixture,
                case,
                &["config", "check", &file],
                2,
            ));
        }
        // Restore the permissions so that the directory can be removed.
        if fixture.path("data").is_dir() {
            fixture.chmod("data", 0o755);
        }
    }
    assert!(failures.is_empty(), "{}", failures.join("\n"));
}

/// A script that mounts and fills a small tmpfs, and lists its content before and after starting
/// the node.
const FULL_VOLUME_SCRIPT: &str = "mount -t tmpfs -o size=64k tmpfs \"$2\" && { dd if=/dev/zero \
                                of=\"$2/file\" 2>/dev/null; ls -lA \"$2\"; \"$0\" server \"$1\" \
                                2>&1; echo \"exit code $?\"; ls -lA \"$2\"; }";

#[test]
#[ignore = "needs unprivileged mount namespaces"]
fn startup_on_full_disk_fails_without_writing() {
    let fixture = Fixture::new();
    fixture.configure("");
    fs::create_dir(fixture.path("data")).expect("created");
    let [file, data] =
        ["server.properties", "data"].map(|name| fixture.path(name).display().to_string());
    let binary = env!("CARGO_BIN_EXE_highwater");
    let output = Command::new("unshare")
        .args(["--user", "--map-root-user", "--mount"])
        .args(["sh", "-c", FULL_VOLUME_SCRIPT, binary, &file, &data])
        .output()
        .expect("util-linux is installed");
    let printed = String::from_utf8_lossy(&output.stdout);
    assert!(
        printed.contains("the volume is full. Free space"),
        "{printed}"
    );
    let (before, rest) = printed.split_once("file\n").expect("listed before");
    assert!(rest.contains("exit code 1\n"), "{printed}");
    assert!(
        rest.ends_with(&format!("exit code 1\n{before}file\n")),
        "{printed}"
    );
}
