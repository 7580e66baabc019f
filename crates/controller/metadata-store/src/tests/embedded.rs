//! Runs the contract tests on quorums of one and three voters, with simulated disks and a network
//! that can delay messages and isolate nodes.

mod corruption;
mod durability;
mod invalid_input;
mod slow;
mod snapshots;

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use environment::{
    Call, CallError, CallId, ConnectionId, Disk, Endpoint, File, Job, JobId, Output, Reply,
    RequestId, Response,
};
use environment_sim::{Random, SimDisk, SimEntropy};
use metadata::Record;
use metadata::internal_topics::CLUSTER_METADATA;
use partition_log::{ClusterIdentity, FileCache, LogConfig, LogDirectory};
use protocol::messages::update_raft_voter::UpdateRaftVoterResponse;
use protocol::messages::{begin_quorum_epoch, end_quorum_epoch, fetch, fetch_snapshot, vote};
use protocol::{
    ApiKey, Message, RequestHeader, decode_request, decode_request_header, encode_response,
};
use quorum_core::{FetchPlan, LogPosition};
use types::{
    ControllerEpoch, Instant, Now, Offset, PartitionIndex, Timestamp, TopicName, TopicPartition,
    Uuid,
};

use super::{
    TestCluster, campaign_all, check_commit_order, check_outcomes_match_log,
    check_stale_epoch_is_fenced, node, records, view_of, wait_for, wait_for_leader,
};
use crate::wire::{self, MetadataFetchRequest};
use crate::{Effects, Embedded, EmbeddedSettings, Store, StoreEvent, Ticket};

const NETWORK_DELAY: Duration = Duration::from_micros(300);
const FLUSH_TIME: Duration = Duration::from_micros(900);
const SCRUB_INTERVAL: Duration = Duration::from_secs(20);

enum SimEvent {
    Flush(usize, JobId, Vec<Arc<dyn File>>),
    Run(usize, JobId, Arc<dyn Job>),
    Request(usize, usize, Call),
    Response(usize, CallId, Result<Response, CallError>),
}

struct DelayedFetch {
    from: usize,
    call: CallId,
    header: RequestHeader,
    request: MetadataFetchRequest,
    deadline: Instant,
    initial_high_watermark: Option<Offset>,
}

struct Member {
    store: Embedded,
    events: Vec<StoreEvent>,
    delayed_fetches: Vec<DelayedFetch>,
    disk: SimDisk,
    /// Holds the directory's lock.
    _directory: LogDirectory,
}

struct TestQuorum {
    now: Now,
    members: Vec<Member>,
    queue: BTreeMap<(Instant, u64), SimEvent>,
    sequence: u64,
    /// Members that are partitioned from the network, with the time at which each partition heals.
    isolated_until: BTreeMap<usize, Instant>,
    /// API version of each response that has not been sent yet.
    response_versions: BTreeMap<RequestId, i16>,
    /// The last high watermark that the latest leader has sent, with its epoch.
    sent_high_watermark: (ControllerEpoch, Offset),
}

fn directory() -> PathBuf {
    PathBuf::from("/data/__cluster_metadata-0")
}

fn open_member(
    disk: &SimDisk,
    instance: usize,
    count: usize,
    seed: u64,
    now: Now,
    effects: &mut Effects,
) -> (Embedded, LogDirectory) {
    let disk: Arc<dyn Disk> = Arc::new(disk.clone());
    let entropy = SimEntropy::new(Random::new(instance as u64));
    let files = Arc::new(FileCache::new(Arc::clone(&disk), 100));
    let identity = ClusterIdentity {
        cluster_id: None,
        node_id: node(instance),
    };
    let opened = LogDirectory::open(files, &entropy, Path::new("/data"), &identity);
    let opened = opened.expect("a directory");
    let partition = TopicPartition {
        topic: TopicName::trusted(CLUSTER_METADATA),
        partition: PartitionIndex(0),
    };
    let config = LogConfig {
        segment_bytes: 2_000,
        ..LogConfig::default()
    };
    let log = opened.open_log(&partition, Some(Uuid::from_u128(1)), Arc::new(config), now);
    let (log, _) = log.expect("a log");
    let voter = |instance: usize| {
        let endpoint = Endpoint {
            host: format!("node-{instance}"),
            port: 9093,
        };
        (node(instance), endpoint)
    };
    let settings = EmbeddedSettings {
        node: node(instance),
        directory_id: opened.id(),
        voters: (0..count).map(voter).collect(),
        bootstrap_servers: BTreeMap::new(),
        listener_name: "CONTROLLER".to_owned(),
        listeners: Vec::new(),
        is_host_guessed: false,
        joins_automatically: false,
        cluster_id: None,
        proposed_cluster_id: format!("cluster-of-{instance}"),
        election_timeout: Duration::from_millis(500),
        election_backoff_max: Duration::from_secs(1),
        fetch_timeout: Duration::from_secs(1),
        fetch_bytes_max: 1 << 20,
        fetch_snapshot_bytes_max: 1 << 20,
        retry_backoff: Duration::from_millis(20),
        directory: directory(),
        existing_partition_dir: None,
        scrub_interval: Some(SCRUB_INTERVAL),
        seed: seed * 10 + instance as u64,
    };
    let store = Embedded::open(settings, disk, log, now, effects).expect("a store");
    (store, opened)
}

impl TestQuorum {
    fn new(count: usize, seed: u64) -> Self {
        let now = Now {
            instant: Instant(1),
            wall: Timestamp(1_000),
        };
        let member = |instance: usize| {
            let disk = SimDisk::new();
            let mut effects = Effects::default();
            let (store, directory) = open_member(&disk, instance, count, seed, now, &mut effects);
            Member {
                store,
                events: effects.events,
                delayed_fetches: Vec::new(),
                disk,
                _directory: directory,
            }
        };
        let members = (0..count).map(member).collect();
        Self {
            now,
            members,
            queue: BTreeMap::new(),
            sequence: 0,
            isolated_until: BTreeMap::new(),
            response_versions: BTreeMap::new(),
            sent_high_watermark: Default::default(),
        }
    }

    fn schedule(&mut self, after: Duration, event: SimEvent) {
        self.sequence += 1;
        self.queue
            .insert((self.now.instant + after, self.sequence), event);
    }

    fn with_store<T>(
        &mut self,
        instance: usize,
        call: impl FnOnce(&mut Embedded, Now, &mut Effects) -> T,
    ) -> T {
        let mut effects = Effects::default();
        let response = call(&mut self.members[instance].store, self.now, &mut effects);
        self.apply_effects(instance, effects);
        self.serve_delayed_fetches(instance);
        response
    }

    fn apply_effects(&mut self, instance: usize, mut effects: Effects) {
        self.members[instance].events.append(&mut effects.events);
        for output in effects.outputs {
            match output {
                Output::Flush(id, files) => {
                    self.schedule(FLUSH_TIME, SimEvent::Flush(instance, id, files));
                }
                Output::Run(id, job) => self.schedule(FLUSH_TIME, SimEvent::Run(instance, id, job)),
                Output::Call(call) => {
                    let to = usize::try_from(call.peer.0 - 1).expect("a member");
                    self.schedule(NETWORK_DELAY, SimEvent::Request(to, instance, call));
                }
                Output::Reply(request, reply) => self.send_reply(request, reply),
                other => panic!("unexpected output: {other:?}"),
            }
        }
    }

    fn is_isolated(&self, instance: usize) -> bool {
        self.isolated_until
            .get(&instance)
            .is_some_and(|until| *until > self.now.instant)
    }

    fn complete_job(&mut self, instance: usize, id: JobId, result: &io::Result<()>) {
        let is_handled = self.with_store(instance, |store, now, effects| {
            store.on_job_completed(now, id, result, effects)
        });
        assert!(is_handled);
    }

    fn dispatch(&mut self, event: SimEvent) {
        match event {
            SimEvent::Flush(instance, id, files) => {
                self.complete_job(
                    instance,
                    id,
                    &files.iter().try_for_each(|file| file.sync_data()),
                );
            }
            SimEvent::Run(instance, id, job) => self.complete_job(instance, id, &job.run()),
            SimEvent::Request(to, from, call) if self.is_isolated(to) || self.is_isolated(from) => {
                let after = call.deadline.since(self.now.instant);
                self.schedule(
                    after,
                    SimEvent::Response(from, call.id, Err(CallError::TimedOut)),
                );
            }
            SimEvent::Request(to, from, call) => self.serve_request(to, from, call),
            SimEvent::Response(instance, call, result) => {
                self.with_store(instance, |store, now, effects| {
                    store.on_call_completed(now, call, &result, effects)
                });
            }
        }
    }

    fn respond<M: Message>(
        &mut self,
        to: usize,
        call: CallId,
        header: &RequestHeader,
        message: &M,
    ) {
        let (request, reply) = self.encode(to, call, header, message);
        self.send_reply(request, reply);
    }

    fn respond_when_stored<M: Message>(
        &mut self,
        instance: usize,
        (to, call): (usize, CallId),
        header: &RequestHeader,
        message: &M,
    ) {
        let (request, reply) = self.encode(to, call, header, message);
        let reply = self.members[instance]
            .store
            .respond_when_stored(request, reply);
        self.send_reply(request, reply);
    }

    fn encode<M: Message>(
        &mut self,
        to: usize,
        call: CallId,
        header: &RequestHeader,
        message: &M,
    ) -> (RequestId, Reply) {
        let api = ApiKey::from_code(header.api_key).expect("known");
        let frame = encode_response(api, header.api_version, header.correlation_id, message);
        let request = RequestId {
            connection: ConnectionId(to as u64),
            sequence: call.0,
        };
        self.response_versions.insert(request, header.api_version);
        (request, Reply::Now(frame.expect("a response")))
    }

    fn send_reply(&mut self, request: RequestId, reply: Reply) {
        let Reply::Now(frame) = reply else { return };
        let response = Response {
            version: self
                .response_versions
                .remove(&request)
                .expect("an open request"),
            frame: frame.into_bytes().expect("readable"),
        };
        let to = usize::try_from(request.connection.0).expect("a member");
        self.schedule(
            NETWORK_DELAY,
            SimEvent::Response(to, CallId(request.sequence), Ok(response)),
        );
    }

    /// Takes a snapshot and waits until it is durable.
    fn save_snapshot(&mut self, instance: usize, last: LogPosition, content: &[Record]) {
        let result = self.with_store(instance, |store, now, effects| {
            let mut records = content.iter().cloned();
            store.save_snapshot(now, last, Timestamp(5), &mut records, effects)
        });
        result.expect("a snapshot");
        self.advance(FLUSH_TIME);
    }

    fn serve_request(&mut self, instance: usize, from: usize, call: Call) {
        let frame = call.request.encode(call.request.versions().highest(), 1);
        let bytes = frame.expect("it fits").into_bytes().expect("in memory");
        let (header, reader) = decode_request_header(bytes).expect("a request");
        match ApiKey::from_code(header.api_key) {
            Some(ApiKey::Vote) => {
                let request = decode_request::<vote::VoteRequest>(&header, reader).expect("a vote");
                let response = self.with_store(instance, |store, now, effects| {
                    store.on_vote(now, &request, effects)
                });
                self.respond_when_stored(instance, (from, call.id), &header, &response);
            }
            Some(ApiKey::BeginQuorumEpoch) => {
                type Request = begin_quorum_epoch::BeginQuorumEpochRequest;
                let request = decode_request::<Request>(&header, reader).expect("a request");
                let response = self.with_store(instance, |store, now, effects| {
                    store.on_begin_quorum_epoch(now, &request, effects)
                });
                self.respond_when_stored(instance, (from, call.id), &header, &response);
            }
            Some(ApiKey::EndQuorumEpoch) => {
                type Request = end_quorum_epoch::EndQuorumEpochRequest;
                let request = decode_request::<Request>(&header, reader).expect("a request");
                let response = self.with_store(instance, |store, now, effects| {
                    store.on_end_quorum_epoch(now, &request, effects)
                });
                self.respond_when_stored(instance, (from, call.id), &header, &response);
            }
            Some(ApiKey::FetchSnapshot) => {
                type Request = fetch_snapshot::FetchSnapshotRequest;
                let request = decode_request::<Request>(&header, reader).expect("a request");
                let (parsed, _) = wire::read_snapshot_request(&request).expect("the metadata log");
                let store = &self.members[instance].store;
                let part = store.read_snapshot_chunk(&parsed, 100);
                let response =
                    wire::snapshot_response(&parsed, part, store.leader(), &store.voters());
                self.respond(from, call.id, &header, &response);
            }
            Some(ApiKey::Fetch) => {
                let request = decode_request::<fetch::FetchRequest>(&header, reader);
                let request = request.expect("a fetch");
                let parsed = wire::read_fetch_request(&request, header.api_version);
                let parsed = parsed.expect("the metadata log");
                let fetch = parsed.fetch.clone();
                self.with_store(instance, |store, now, effects| {
                    store.fetch(now, &fetch, effects)
                });
                let deadline = self.now.instant + parsed.max_wait;
                let parked = DelayedFetch {
                    from,
                    call: call.id,
                    header,
                    request: parsed,
                    deadline,
                    initial_high_watermark: None,
                };
                self.members[instance].delayed_fetches.push(parked);
                self.serve_delayed_fetches(instance);
            }
            Some(ApiKey::UpdateRaftVoter) => {
                self.respond(from, call.id, &header, &UpdateRaftVoterResponse::default());
            }
            other => panic!("unexpected request: {other:?}"),
        }
    }

    fn serve_delayed_fetches(&mut self, instance: usize) {
        for mut parked in std::mem::take(&mut self.members[instance].delayed_fetches) {
            let mut effects = Effects::default();
            let fetch = &parked.request.fetch;
            let fetched = self.members[instance]
                .store
                .retry_fetch(self.now, fetch, &mut effects);
            self.apply_effects(instance, effects);
            let first = parked.initial_high_watermark.is_none();
            let reported = parked
                .initial_high_watermark
                .get_or_insert(fetched.high_watermark.unwrap_or(Offset::NONE));
            let has_advanced =
                !first && fetched.high_watermark.is_some_and(|mark| mark > *reported);
            let waits = matches!(fetched.outcome, FetchPlan::Read { .. })
                && fetched.records.is_empty()
                && parked.deadline > self.now.instant
                && !has_advanced;
            if waits {
                self.members[instance].delayed_fetches.push(parked);
            } else {
                self.check_high_watermark(&fetched);
                let voters = self.members[instance].store.voters();
                let response = wire::fetch_response(&parked.request, fetched, &voters);
                self.respond(parked.from, parked.call, &parked.header, &response);
            }
        }
    }

    /// A node of Kafka exits if the high watermark falls, so a new leader must send none until it
    /// has committed a record.
    fn check_high_watermark(&mut self, fetched: &crate::FetchedLog) {
        let (epoch, sent) = self.sent_high_watermark;
        if let (FetchPlan::Read { .. }, Some(offset)) = (&fetched.outcome, fetched.high_watermark)
            && fetched.epoch >= epoch
        {
            let is_valid = offset > sent || (fetched.epoch, offset) == (epoch, sent);
            assert!(is_valid, "the high watermark {offset} follows {sent}");
            self.sent_high_watermark = (fetched.epoch, offset);
        }
    }

    /// Kills and restarts a member's process. Unflushed writes survive, as they do in the page
    /// cache.
    fn restart(&mut self, instance: usize) {
        let member = self.members.remove(instance);
        let disk = member.disk.clone();
        drop(member);
        self.queue.retain(|_, event| match event {
            SimEvent::Flush(owner, ..)
            | SimEvent::Run(owner, ..)
            | SimEvent::Response(owner, ..) => *owner != instance,
            SimEvent::Request(to, from, _) => *to != instance && *from != instance,
        });
        let mut effects = Effects::default();
        let count = self.members.len() + 1;
        let (store, directory) = open_member(&disk, instance, count, 99, self.now, &mut effects);
        let reported = effects.events;
        let member = Member {
            store,
            events: reported,
            delayed_fetches: Vec::new(),
            disk,
            _directory: directory,
        };
        self.members.insert(instance, member);
    }
}

impl TestCluster for TestQuorum {
    fn instance_count(&self) -> usize {
        self.members.len()
    }

    fn campaign(&mut self, instance: usize) {
        self.with_store(instance, |store, now, effects| store.campaign(now, effects));
    }

    fn commit(
        &mut self,
        instance: usize,
        epoch: ControllerEpoch,
        ticket: Ticket,
        records: Vec<Record>,
    ) {
        self.with_store(instance, |store, now, effects| {
            store.commit(now, epoch, ticket, records, effects)
        });
    }

    fn depose(&mut self, instance: usize, epoch: ControllerEpoch) {
        if self.instance_count() == 1 {
            return self.with_store(instance, |store, now, effects| {
                store.resign(now, epoch, effects)
            });
        }
        self.isolated_until
            .insert(instance, self.now.instant + Duration::from_secs(4));
    }

    fn advance(&mut self, time: Duration) {
        let end = self.now.instant + time;
        loop {
            let due = (0..self.instance_count()).map(|instance| {
                let member = &self.members[instance];
                let parked = member
                    .delayed_fetches
                    .iter()
                    .map(|parked| parked.deadline)
                    .min();
                let deadline = member
                    .store
                    .next_deadline()
                    .min(parked.unwrap_or(Instant::NEVER));
                (deadline.max(self.now.instant), instance)
            });
            let tick = due.min().expect("a member");
            let next = self.queue.keys().next().copied();
            let next_at = next.map_or(Instant::NEVER, |(at, _)| at);
            if tick.0.min(next_at) > end {
                break;
            }
            let elapsed = tick.0.min(next_at).since(self.now.instant);
            self.now.instant = self.now.instant + elapsed;
            if next_at <= tick.0 {
                let event = next.and_then(|key| self.queue.remove(&key));
                self.dispatch(event.expect("it is there"));
            } else {
                self.with_store(tick.1, |store, now, effects| store.tick(now, effects));
            }
        }
        self.now.instant = end;
        self.now.wall = Timestamp(1_000 + i64::try_from(end.0 / 1_000_000).expect("small"));
    }

    fn events(&self, instance: usize) -> &[StoreEvent] {
        &self.members[instance].events
    }
}

#[test]
fn commits_are_reported_in_order() {
    check_commit_order(&mut TestQuorum::new(1, 1));
    check_commit_order(&mut TestQuorum::new(3, 2));
}

#[test]
fn stale_epoch_commits_nothing() {
    check_stale_epoch_is_fenced(&mut TestQuorum::new(1, 3));
    check_stale_epoch_is_fenced(&mut TestQuorum::new(3, 4));
}

#[test]
fn commit_outcomes_match_log_when_leaders_are_isolated() {
    for seed in 0..6 {
        check_outcomes_match_log(&mut TestQuorum::new(1, seed), seed, 20);
        check_outcomes_match_log(&mut TestQuorum::new(3, seed), seed, 20);
    }
}

#[test]
fn new_quorum_adopts_cluster_id_of_first_leader() {
    let mut quorum = TestQuorum::new(3, 7);
    campaign_all(&mut quorum);
    wait_for_leader(&mut quorum);
    quorum.advance(Duration::from_secs(1));
    let ids: BTreeSet<_> = quorum
        .members
        .iter()
        .map(|member| member.store.cluster_id().map(str::to_owned))
        .collect();
    assert_eq!(ids.len(), 1);
    let id = ids.first().expect("one").as_deref().expect("known");
    for member in &quorum.members {
        let stored = LogDirectory::cluster_id_at(&member.disk, Path::new("/data"));
        assert_eq!(stored.as_deref(), Some(id), "cluster ID in meta.properties");
    }
}
