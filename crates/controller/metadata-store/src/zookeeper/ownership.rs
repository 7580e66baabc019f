//! Who may take the id of this node when another session has it.
//!
//! The znode `/brokers/ids/N` of another session belongs to a process that is running, or to one that has ended. It is replaced
//! only if it was created from the log directories of this node, under this run of the operating system, and nobody listens at
//! the address in it. This process holds the lock of those directories, so the process before it has ended. A copy of the
//! directories, on this machine or on another one, proves nothing. Without proof the node waits until that session ends, and
//! gives up as soon as a broker answers at the address.

use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use environment::{
    Call, CallError, CallId, Disk, Endpoint, Lane, OpenMode, Operation, Output, Response, Stat,
    Write,
};
use protocol::encode_request;
use protocol::messages::api_versions::ApiVersionsRequest;
use serde_json::{Value, json};
use types::{Instant, Now};

use super::Zookeeper;
use super::asking::Asked;
use super::znodes::paths;
use super::znodes::registrations::read_broker_id;
use crate::Effects;

/// Has the last session in which this node registered from a log directory.
const FILE: &str = ".highwater-session";
/// How long an address may take to answer.
const PATIENCE: Duration = Duration::from_secs(1);
/// A session that goes on for so many times the session timeout belongs to a process that is running.
const TIMEOUTS: u32 = 2;
/// Above the calls of the controller that this store belongs to.
const FIRST_CALL: u64 = 3 << 61;

/// Another session has the id of this node.
#[derive(Debug)]
pub(super) struct IdOwner {
    session: i64,
    /// The version of its znode.
    version: i32,
    /// Its addresses that were not asked yet, other than those of this node.
    unasked: Vec<Endpoint>,
    call: Option<(CallId, Endpoint)>,
    /// Whether all addresses that were asked refuse connections.
    refuses: bool,
}

/// The sessions in which this node has registered, as its log directories know them.
#[derive(Debug)]
pub(super) struct SessionFiles {
    disk: Arc<dyn Disk>,
    directories: Vec<PathBuf>,
    /// Sessions of earlier processes, which have ended.
    ended: Vec<i64>,
    /// The session that was written down last.
    written: Option<i64>,
}

impl SessionFiles {
    fn open(disk: Arc<dyn Disk>, directories: Vec<PathBuf>) -> Self {
        let ended = |path: &PathBuf| {
            let written = disk.read(&path.join(FILE)).ok()?;
            let written: Value = serde_json::from_slice(&written).ok()?;
            let is_here = written.get("run")? == &run(&*disk, path)?;
            written.get("session")?.as_i64().filter(|_| is_here)
        };
        let ended = directories.iter().filter_map(ended).collect();
        Self {
            disk,
            directories,
            ended,
            written: None,
        }
    }

    fn write(&mut self, session: i64) {
        if self.written.replace(session) == Some(session) {
            return;
        }
        for path in &self.directories {
            let Some(run) = run(&*self.disk, path) else {
                continue;
            };
            let content = json!({ "version": 1, "run": run, "session": session }).to_string();
            // The file counts only until the machine restarts, so it needs no flush.
            let file = self.disk.open(&path.join(FILE), OpenMode::Truncate);
            let written = file.and_then(|file| file.write_all_at(&[content.as_bytes()], 0));
            if let Err(error) = written {
                tracing::warn!(
                    "cannot save the ZooKeeper session in {}: {error}. After a crash, this node waits until the session ends before it \
                     starts",
                    path.display()
                );
            }
        }
    }
}

/// Names this run of the operating system and the directory. The mount is left out: that of a container is another one after
/// each start.
fn run(disk: &dyn Disk, directory: &Path) -> Option<Value> {
    let id = disk.boot_and_mount_id(directory).ok()?;
    let boot = id.split(' ').next()?;
    Some(format!("{boot} {}", directory.display()).into())
}

impl Zookeeper {
    /// Has the log directories of this node know its sessions: a process that starts again there takes its id back at once. This
    /// process holds the locks of the directories.
    pub fn keep_sessions(&mut self, disk: Arc<dyn Disk>, directories: Vec<PathBuf>) {
        self.session_files = Some(SessionFiles::open(disk, directories));
    }

    /// Writes the session down before anything is registered in it.
    pub(super) fn note_session(&mut self) {
        if let (Some((session, _)), Some(files)) = (self.session, &mut self.session_files) {
            files.write(session);
        }
    }

    /// The id of this node belongs to another session. Asks at the address in the znode whether that process is running.
    pub(super) fn on_id_taken(&mut self, now: Now, data: &[u8], stat: Stat, effects: &mut Effects) {
        if self.give_up_at == Instant::NEVER {
            let timeout = self.session.map_or(Duration::ZERO, |(_, timeout)| timeout);
            self.give_up_at = now.instant + timeout * TIMEOUTS;
        }
        let own = &self.settings.address.endpoints;
        let known = read_broker_id(data).map_or_else(|_| Vec::new(), |address| address.endpoints);
        let is_own = |it: &metadata::Endpoint| {
            let mut own = own.iter();
            own.any(|own| (&own.host, own.port) == (&it.host, it.port))
        };
        let others = known.iter().filter(|it| !is_own(it));
        self.owner = Some(IdOwner {
            session: stat.owner,
            version: stat.version,
            unasked: others
                .map(|it| Endpoint {
                    host: it.host.to_string(),
                    port: it.port,
                })
                .collect(),
            call: None,
            refuses: true,
        });
        self.ask_owner(now, effects);
    }

    /// Asks at the next address. After the last one the znode is replaced, or this node waits.
    fn ask_owner(&mut self, now: Now, effects: &mut Effects) {
        let Some(owner) = &mut self.owner else { return };
        if let Some(endpoint) = owner.unasked.pop() {
            self.calls += 1;
            let request = ApiVersionsRequest::default();
            let correlation = i32::try_from(self.calls & 0x7fff_ffff).unwrap_or(0);
            if let Ok(frame) = encode_request(0, correlation, Some("controller"), &request) {
                let id = CallId(FIRST_CALL + self.calls);
                owner.call = Some((id, endpoint.clone()));
                effects.outputs.push(Output::Call(Call {
                    id,
                    peer: self.settings.node,
                    endpoint,
                    role: environment::Role::Broker,
                    lane: Lane::Probe,
                    question: Arc::new(frame),
                    deadline: now.instant + PATIENCE,
                }));
            }
            return;
        }
        let (session, version) = (owner.session, owner.version);
        let files = self.session_files.as_ref();
        let has_ended = files.is_some_and(|files| files.ended.contains(&session));
        if owner.refuses && has_ended {
            return self.replace_old_znode(now, version, effects);
        }
        tracing::warn!(
            "another process is registered as broker {} and does not answer: waiting until its ZooKeeper session {session:#x} \
             ends",
            self.settings.node
        );
    }

    /// How a call of this store ended; whether it was one.
    pub(super) fn on_owner_asked(
        &mut self,
        now: Now,
        call: CallId,
        result: &Result<Response, CallError>,
        effects: &mut Effects,
    ) -> bool {
        if call < CallId(FIRST_CALL) {
            return false;
        }
        let Some(owner) = &mut self.owner else {
            return true;
        };
        let Some((_, endpoint)) = owner.call.take_if(|(id, _)| *id == call) else {
            return true;
        };
        if result.is_ok() {
            let at = format!("at {endpoint}");
            self.fail_as_second(&at, effects);
        } else {
            owner.refuses &= *result == Err(CallError::Refused);
            self.ask_owner(now, effects);
        }
        true
    }

    /// Ends this process: the id belongs to another one, which is running.
    pub(super) fn fail_as_second(&mut self, running: &str, effects: &mut Effects) {
        let node = self.settings.node;
        let why = format!(
            "another process has registered as broker {node} and is running {running}: give each its own broker.id (or node.id) and \
             log.dirs"
        );
        self.fail(why, effects);
    }

    /// The session of the other process has not ended in the time that it takes when a process has ended.
    pub(super) fn give_up_when_due(&mut self, now: Now, effects: &mut Effects) {
        if self.give_up_at <= now.instant {
            self.give_up_at = Instant::NEVER;
            let session = self.owner.as_ref().map_or(0, |owner| owner.session);
            let running = format!("(its ZooKeeper session {session:#x} does not end)");
            self.fail_as_second(&running, effects);
        }
    }

    /// Replaces the znode of an earlier process that has ended.
    fn replace_old_znode(&mut self, now: Now, version: i32, effects: &mut Effects) {
        let delete = Write::Delete {
            path: paths::broker_id(self.settings.node),
            version: Some(version),
        };
        let writes = vec![delete, self.own_znode(now)];
        self.ask(Asked::Registration, Operation::Write(writes), effects);
    }
}
