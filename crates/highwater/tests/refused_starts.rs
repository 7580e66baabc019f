//! What `highwater server` says of bad input: the binary as an operator runs it. Nothing on the disk changes.

use std::collections::BTreeMap;
use std::fs::{self, File, Permissions};
use std::net::TcpListener;
use std::os::unix::fs::{MetadataExt as _, PermissionsExt as _};
use std::os::unix::process::CommandExt as _;
use std::path::PathBuf;
use std::process::{Command, Stdio};
use std::time::SystemTime;

/// A user without permissions, for tests that run as root.
const NOBODY: u32 = 65534;

/// A folder with a properties file and whatever a case needs.
struct Scene {
    folder: tempfile::TempDir,
    /// What has to stay open while the binary runs.
    held: Vec<Box<dyn std::any::Any>>,
}

/// Everything below a path with its content, permissions and time of the last change.
type Tree = BTreeMap<PathBuf, (Vec<u8>, u32, SystemTime)>;

impl Scene {
    fn new() -> Self {
        let folder = tempfile::tempdir().expect("a folder");
        let scene = Self {
            folder,
            held: Vec::new(),
        };
        scene.allow("", 0o777);
        scene
    }

    fn path(&self, name: &str) -> PathBuf {
        self.folder.path().join(name)
    }

    fn write(&self, name: &str, content: &str) {
        let path = self.path(name);
        let parent = path.parent().expect("below the folder");
        fs::create_dir_all(parent).expect("created");
        fs::set_permissions(parent, Permissions::from_mode(0o777)).expect("set");
        fs::write(&path, content).expect("written");
        fs::set_permissions(path, Permissions::from_mode(0o666)).expect("set");
    }

    fn allow(&self, name: &str, mode: u32) {
        fs::set_permissions(self.path(name), Permissions::from_mode(mode)).expect("set");
    }

    /// Writes the properties of a node that could start, and more lines, which replace them. `DIR` is the folder.
    fn configure(&self, more: &str) {
        let text =
            format!("node.id=1\nlisteners=PLAINTEXT://127.0.0.1:0\nlog.dirs=DIR/data\n{more}\n");
        let folder = self.folder.path().display().to_string();
        self.write("server.properties", &text.replace("DIR", &folder));
    }

    fn tree(&self) -> Tree {
        let mut tree = Tree::new();
        let mut left = vec![self.folder.path().to_owned()];
        while let Some(path) = left.pop() {
            let metadata = fs::metadata(&path).expect("there");
            let content = match metadata.is_dir() {
                true => {
                    let entries = fs::read_dir(&path).into_iter().flatten().flatten();
                    left.extend(entries.map(|entry| entry.path()));
                    Vec::new()
                }
                false => fs::read(&path).unwrap_or_default(),
            };
            let changed = metadata.modified().expect("known");
            tree.insert(path, (content, metadata.mode(), changed));
        }
        tree
    }

    /// Runs the binary without privileges. Its exit code and all that it printed.
    fn run(&self, command: &[&str]) -> (Option<i32>, String) {
        // A node that starts although it should not must end.
        let mut process = Command::new("timeout");
        process.args(["30", env!("CARGO_BIN_EXE_highwater")]);
        process.args(command).stdin(Stdio::null());
        if fs::metadata(self.folder.path()).expect("there").uid() == 0 {
            process.uid(NOBODY).gid(NOBODY);
        }
        let output = process.output().expect("it runs");
        let printed = [output.stdout, output.stderr].concat();
        let printed = String::from_utf8_lossy(&printed).into_owned();
        (output.status.code(), printed)
    }
}

/// Bad input, and what an operator has to read.
struct Case {
    name: &'static str,
    prepare: fn(&mut Scene),
    code: i32,
    says: &'static [&'static str],
    /// Whether `config check` finds it, too: it does not depend on the other processes of the moment.
    is_lasting: bool,
}

const fn case(
    name: &'static str,
    code: i32,
    prepare: fn(&mut Scene),
    says: &'static [&'static str],
) -> Case {
    Case {
        name,
        prepare,
        code,
        says,
        is_lasting: true,
    }
}

const CASES: &[Case] = &[
    case(
        "no such file",
        2,
        |_| {},
        &["server.properties: there is no such file", "highwater dev"],
    ),
    case(
        "a directory instead of the file",
        2,
        |scene| scene.write("server.properties/server.properties", ""),
        &["it is a directory", "server.properties/server.properties"],
    ),
    case(
        "a file that may not be read",
        2,
        |scene| {
            scene.configure("");
            scene.allow("server.properties", 0o200);
        },
        &["permission denied", "read access"],
    ),
    case(
        "a listener without a protocol",
        2,
        |scene| scene.configure("listeners=INTERNAL://127.0.0.1:9092"),
        &[
            "INTERNAL",
            "INTERNAL:PLAINTEXT",
            "listener.security.protocol.map",
        ],
    ),
    case(
        "an address without a name",
        2,
        |scene| scene.configure("listeners=127.0.0.1:9092"),
        &[
            "Invalid value 127.0.0.1:9092 for configuration listeners",
            "NAME://host:port",
        ],
    ),
    case(
        "two listeners on one port",
        2,
        |scene| {
            scene.configure("listeners=PLAINTEXT://:9092,CONTROLLER://:9092\ncontroller.listener.names=CONTROLLER")
        },
        &["CONTROLLER://:9092", "different port"],
    ),
    case(
        "a misspelt key without which the node would start another cluster",
        2,
        |scene| scene.configure("zookeper.connect=127.0.0.1:2181"),
        &[
            "no setting zookeper.connect",
            "Did you mean zookeeper.connect?",
        ],
    ),
    case(
        "an address of another machine",
        1,
        |scene| scene.configure("listeners=PLAINTEXT://192.0.2.1:9092"),
        &[
            "192.0.2.1 is not an address of this machine",
            "Set listeners",
        ],
    ),
    case(
        "a directory of another node",
        1,
        |scene| {
            scene.configure("log.dirs=DIR/new,DIR/data");
            scene.write(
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
        |scene| {
            scene.configure("log.dirs=DIR/data,DIR/more");
            scene.write(
                "data/meta.properties",
                "version=1\nnode.id=1\ncluster.id=one\n",
            );
            scene.write(
                "more/meta.properties",
                "version=1\nnode.id=1\ncluster.id=two\n",
            );
        },
        &["more belongs to cluster.id=two", "cluster.id=one"],
    ),
    case(
        "partitions of an unknown cluster",
        1,
        |scene| {
            scene.configure("");
            scene.write("data/orders-0/00000000000000000000.log", "");
            scene.allow("data", 0o777);
        },
        &["no meta.properties", "restore the file"],
    ),
    case(
        "a directory that may not be read",
        1,
        |scene| {
            scene.configure("");
            scene.write(
                "data/meta.properties",
                "version=1\nnode.id=1\ncluster.id=one\n",
            );
            scene.allow("data", 0o000);
        },
        &["data", "Permission denied", "read and write access"],
    ),
    case(
        "a directory that may not be written",
        1,
        |scene| {
            scene.configure("");
            scene.write(
                "data/meta.properties",
                "version=1\nnode.id=1\ncluster.id=one\n",
            );
            scene.allow("data", 0o555);
        },
        &["data", "Permission denied", "read and write access"],
    ),
    case(
        "a file instead of the directory",
        1,
        |scene| {
            scene.configure("");
            scene.write("data", "");
        },
        &["data", "Set log.dirs to a directory"],
    ),
    Case {
        is_lasting: false,
        ..case(
            "a directory that another process uses",
            1,
            |scene| {
                scene.configure("");
                scene.write("data/.lock", "");
                let lock = File::open(scene.path("data/.lock")).expect("there");
                lock.lock().expect("free");
                scene.held.push(Box::new(lock));
            },
            &["data is in use: it is held by process", "Stop that process"],
        )
    },
    Case {
        is_lasting: false,
        ..case(
            "a port that another process uses",
            1,
            |scene| {
                let other = TcpListener::bind("127.0.0.1:0").expect("a free port");
                let port = other.local_addr().expect("known").port();
                scene.configure(&format!("listeners=PLAINTEXT://127.0.0.1:{port}"));
                scene.held.push(Box::new(other));
            },
            &["another process uses this port", "ss -ltnp", "listeners"],
        )
    },
];

/// Runs a command in a scene; what is wrong with its exit code, with what it prints, or with the disk after it.
fn problems(scene: &Scene, case: &Case, command: &[&str], code: i32) -> Vec<String> {
    let before = scene.tree();
    let (found, printed) = scene.run(command);
    let missing = case.says.iter().filter(|text| !printed.contains(**text));
    let mut problems: Vec<String> = missing.map(|text| format!("{text:?} is missing")).collect();
    let noise = ["Some(", "panicked", "Error {"];
    let noise = noise.iter().filter(|text| printed.contains(**text));
    problems.extend(noise.map(|text| format!("{text:?} is printed")));
    if found != Some(code) {
        problems.push(format!("the exit code is {found:?} instead of {code}"));
    }
    if scene.tree() != before {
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
fn a_start_that_fails_says_why_and_changes_nothing() {
    let mut found = Vec::new();
    for case in CASES {
        let mut scene = Scene::new();
        (case.prepare)(&mut scene);
        let file = scene.path("server.properties").display().to_string();
        found.extend(problems(&scene, case, &["server", &file], case.code));
        if case.is_lasting {
            found.extend(problems(&scene, case, &["config", "check", &file], 2));
        }
        // So that the folder can be removed.
        if scene.path("data").is_dir() {
            scene.allow("data", 0o755);
        }
    }
    assert!(found.is_empty(), "{}", found.join("\n"));
}

/// Mounts a small volume for the binary in a namespace of its own, fills it, and shows what is on it before and after a start.
const ON_A_FULL_VOLUME: &str = "mount -t tmpfs -o size=64k tmpfs \"$2\" && { dd if=/dev/zero of=\"$2/file\" 2>/dev/null; \
                                ls -lA \"$2\"; \"$0\" server \"$1\" 2>&1; echo \"exit code $?\"; ls -lA \"$2\"; }";

#[test]
#[ignore = "needs unprivileged mount namespaces"]
fn a_start_on_a_full_volume_says_so_and_writes_nothing() {
    let scene = Scene::new();
    scene.configure("");
    fs::create_dir(scene.path("data")).expect("created");
    let [file, data] =
        ["server.properties", "data"].map(|name| scene.path(name).display().to_string());
    let binary = env!("CARGO_BIN_EXE_highwater");
    let output = Command::new("unshare")
        .args(["--user", "--map-root-user", "--mount"])
        .args(["sh", "-c", ON_A_FULL_VOLUME, binary, &file, &data])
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
