//! Broker sessions: the active controller's soft state and its only source of broker liveness.
//!
//! A session lasts while heartbeats arrive. A new controller gives every unfenced broker a full
//! session. Sessions are never written to the metadata log; only the fencing that follows their
//! expiration is.

use std::collections::BTreeMap;
use std::time::Duration;

use controller_core::{Connectivity, RegisteredProcess, Suspicion};
use environment::ConnectionId;
use metadata::Image;
use settings::RetentionDefaults;
use types::{BrokerEpoch, BrokerId, Instant, Now, Offset, Timestamp};

/// A session lasts at least this many heartbeat intervals.
const MIN_HEARTBEAT_INTERVALS: u32 = 3;

#[derive(Clone, Debug)]
pub(crate) struct Session {
    epoch: BrokerEpoch,
    /// Time of the last heartbeat, or of the last extension of the session.
    renewed_at: Instant,
    /// Whether this controller has received a heartbeat with this broker epoch.
    has_heartbeat: bool,
    /// Time of the last heartbeat or the session start. Unlike `renewed_at`, it is never extended.
    last_heartbeat: Instant,
    /// The brokers that this one reports as unreachable, each with the time of the first report.
    unreachable: BTreeMap<BrokerId, Instant>,
    /// Whether several brokers have reported this broker as unreachable, which shortens its session
    /// until its first heartbeat.
    is_suspected: bool,
    /// When the broker first reported that its metadata fetches fail.
    metadata_stalled_since: Option<Instant>,
    /// Whether the broker allows an ELR member to take over its leaderships if it is unreachable.
    yields_to_elr: bool,
    /// `min.insync.replicas` in the broker's properties file.
    static_min_isr: Option<i32>,
    /// The text of the retention defaults in that file.
    retention_defaults: String,
    /// The broker's time in its last heartbeat, and when that arrived.
    clock: Option<Now>,
    /// The heartbeat interval that the broker reported, or else the measured one. Zero if unknown.
    interval: Duration,
    /// Whether the last heartbeat arrived after the session had expired.
    was_late: bool,
    /// The metadata offset that the broker has applied.
    metadata_offset: Offset,
    /// The connection of the last heartbeat, while it is open.
    pub(crate) connection: Option<ConnectionId>,
    /// Offset of the last record that transferred the broker's leaderships for a controlled
    /// shutdown.
    shutdown_offset: Option<Offset>,
    /// Whether a fencing job is pending.
    is_fencing_pending: bool,
    /// Whether the session has expired and the controller has yet to decide whether to resign, so
    /// that a controller that can reach the broker takes over.
    has_expired: bool,
    /// Whether the process is believed to have exited: its shutdown was approved, or its endpoint
    /// refused a connection.
    has_ended: bool,
    /// Whether refused probes led to the broker being declared dead.
    proven_dead: bool,
    /// Number of times that the broker sent a heartbeat after being declared dead.
    false_positives: u32,
    /// Refused probes are ignored until this time.
    ignores_refusals_until: Instant,
}

impl Session {
    fn new(epoch: BrokerEpoch, now: Instant) -> Self {
        Self {
            epoch,
            renewed_at: now,
            has_heartbeat: false,
            last_heartbeat: now,
            unreachable: BTreeMap::new(),
            is_suspected: false,
            metadata_stalled_since: None,
            yields_to_elr: false,
            static_min_isr: None,
            retention_defaults: String::new(),
            clock: None,
            interval: Duration::ZERO,
            was_late: false,
            metadata_offset: Offset::NONE,
            connection: None,
            shutdown_offset: None,
            is_fencing_pending: false,
            has_expired: false,
            has_ended: false,
            proven_dead: false,
            false_positives: 0,
            ignores_refusals_until: now,
        }
    }

    fn expires_at(&self, timeout: Duration) -> Instant {
        self.renewed_at + self.effective_timeout(timeout)
    }

    fn effective_timeout(&self, timeout: Duration) -> Duration {
        match self.is_suspected && !self.has_heartbeat {
            true => timeout / 3,
            false => timeout.max(self.interval * MIN_HEARTBEAT_INTERVALS),
        }
    }
}

/// The tagged fields of a heartbeat that describe the broker. Kafka and older releases send none.
#[derive(Clone, Debug, Default)]
pub(crate) struct BrokerReport {
    pub(crate) unreachable: Vec<BrokerId>,
    pub(crate) heartbeat_interval: Option<Duration>,
    pub(crate) is_metadata_stalled: bool,
    pub(crate) yields_to_elr: bool,
    pub(crate) static_min_isr: Option<i32>,
    pub(crate) retention_defaults: String,
    pub(crate) clock: Option<Timestamp>,
}

#[derive(Clone, Debug)]
pub(crate) struct BrokerSessions {
    timeout: Duration,
    sessions: BTreeMap<BrokerId, Session>,
    /// No broker is fenced for an expired session before this time.
    fence_not_before: Instant,
}

/// A period in which the active controller receives no heartbeats from other nodes.
#[derive(Clone, Copy, Debug)]
pub(crate) struct HeartbeatGap {
    /// Time of the last heartbeat, or of this controller's activation.
    pub(crate) since: Instant,
    /// Whether this controller has ever received a heartbeat from another node.
    pub(crate) had_contact: bool,
}

impl BrokerSessions {
    pub(crate) fn new(timeout: Duration) -> Self {
        Self {
            timeout,
            sessions: BTreeMap::new(),
            fence_not_before: Instant(0),
        }
    }

    /// Discards all sessions and gives every unfenced broker a full new one.
    pub(crate) fn reset_sessions(&mut self, image: &Image, now: Instant) {
        self.sessions.clear();
        self.fence_not_before = now;
        for broker in image.brokers().values().filter(|broker| !broker.fenced) {
            self.sessions
                .insert(broker.id, Session::new(broker.epoch, now));
        }
    }

    pub(crate) fn clear(&mut self) {
        self.sessions.clear();
    }

    /// Renews a broker's session when its heartbeat arrives.
    pub(crate) fn renew(
        &mut self,
        broker: BrokerId,
        epoch: BrokerEpoch,
        metadata_offset: Offset,
        connection: ConnectionId,
        now: Instant,
    ) {
        let session = self
            .sessions
            .entry(broker)
            .or_insert_with(|| Session::new(epoch, now));
        if session.epoch != epoch {
            *session = Session::new(epoch, now);
        }
        // Exclude the first late heartbeat from the average interval. Otherwise an outage would
        // lengthen the session and delay the detection of the next outage.
        let is_late = session.expires_at(self.timeout) <= now;
        let ends_outage = !std::mem::replace(&mut session.was_late, is_late) && is_late;
        if session.has_heartbeat && !ends_outage {
            let interval = now.since(session.renewed_at);
            // A moving average, so that one delayed heartbeat barely extends the session.
            session.interval = session.interval - session.interval / 8 + interval / 8;
        }
        if std::mem::take(&mut session.proven_dead) {
            // The broker is alive although its endpoint refused connections. Ignore refusals for a
            // period that doubles with each such mistake.
            let doubled = 1 << session.false_positives.min(10);
            session.ignores_refusals_until = now + self.timeout * doubled;
            session.false_positives += 1;
        }
        session.has_ended = false;
        session.has_expired = false;
        session.has_heartbeat = true;
        session.last_heartbeat = now;
        session.renewed_at = now;
        session.metadata_offset = session.metadata_offset.max(metadata_offset);
        session.connection = Some(connection);
    }

    /// Cuts a broker's initial session timeout to a third if two other brokers cannot reach it,
    /// because it probably failed before this controller became active. One report is not enough,
    /// as it may be caused by a single broken link.
    fn suspect_if_unreachable(&mut self, broker: BrokerId) {
        let reporters = self
            .sessions
            .values()
            .filter(|it| it.unreachable.contains_key(&broker));
        let is_suspected = reporters.count() >= 2;
        if let Some(session) = self.sessions.get_mut(&broker) {
            session.is_suspected |= is_suspected;
        }
    }

    pub(crate) fn set_report(&mut self, broker: BrokerId, report: BrokerReport, now: Instant) {
        let Some(session) = self.sessions.get_mut(&broker) else {
            return;
        };
        let since = |id| (id, session.unreachable.get(&id).copied().unwrap_or(now));
        session.unreachable = report.unreachable.iter().copied().map(since).collect();
        session.static_min_isr = report.static_min_isr;
        session.retention_defaults = report.retention_defaults;
        session.clock = report.clock.map(|wall| Now { instant: now, wall });
        // Prefer the reported interval, because broker pauses inflate the measured one.
        session.interval = report.heartbeat_interval.unwrap_or(session.interval);
        let stalled_since = session.metadata_stalled_since.or(Some(now));
        session.metadata_stalled_since = stalled_since.filter(|_| report.is_metadata_stalled);
        session.yields_to_elr = report.yields_to_elr;
        for unreachable in report.unreachable {
            self.suspect_if_unreachable(unreachable);
        }
    }

    /// Returns the time on the clock of each registered broker, or `None` where it is unknown.
    /// Omits the brokers whose heartbeats have no time.
    pub(crate) fn clocks(&self, image: &Image, now: Instant) -> Vec<Option<Timestamp>> {
        let clocks = image.brokers().keys().filter_map(|id| {
            let clock = self.sessions.get(id).and_then(|it| it.clock);
            (clock.is_some() || !self.has_heartbeat(*id)).then(|| clock.map(|it| it.wall_at(now)))
        });
        clocks.collect()
    }

    /// Returns whether the metadata fetches of `broker` have failed for a whole session timeout
    /// while most active brokers have newer metadata. The second condition avoids blaming the
    /// broker when this controller is at fault.
    pub(crate) fn has_stale_metadata(&self, broker: BrokerId, image: &Image) -> bool {
        let Some(session) = self.sessions.get(&broker) else {
            return false;
        };
        let has_lasted = |since| session.last_heartbeat.since(since) >= self.timeout;
        if !session.metadata_stalled_since.is_some_and(has_lasted) {
            return false;
        }
        let active = || image.brokers().values().filter(|it| it.is_active());
        let ahead =
            active().filter(|it| self.applied_offset(it.id) > Some(session.metadata_offset));
        ahead.count() > active().count() / 2
    }

    /// Returns the connectivity reports of the brokers that sent a heartbeat within `window`. A
    /// report is confirmed once it has lasted for `window`, so a dead broker is excluded before any
    /// report about it is confirmed.
    pub(crate) fn connectivity(&self, window: Duration, now: Instant) -> Connectivity {
        let is_alive =
            |session: &Session| session.has_heartbeat && now.since(session.last_heartbeat) < window;
        let reports = |session: &Session| {
            let suspicion = |since| match session.last_heartbeat.since(since) >= window {
                true => Suspicion::Confirmed,
                false => Suspicion::Recent,
            };
            let reports = session.unreachable.iter();
            reports
                .map(|(id, since)| (*id, suspicion(*since)))
                .collect()
        };
        let alive = self
            .sessions
            .iter()
            .filter(|(_, session)| is_alive(session));
        let yielding = alive.clone().filter(|(_, session)| session.yields_to_elr);
        Connectivity {
            replaceable_by_elr: yielding.map(|(id, _)| *id).collect(),
            reports: alive.map(|(id, session)| (*id, reports(session))).collect(),
        }
    }

    pub(crate) fn timeout(&self) -> Duration {
        self.timeout
    }

    /// Handles a closed connection. Returns the broker whose last heartbeat used it.
    pub(crate) fn on_disconnect(&mut self, connection: ConnectionId) -> Option<BrokerId> {
        let mut sessions = self.sessions.iter_mut();
        let (broker, session) =
            sessions.find(|(_, session)| session.connection == Some(connection))?;
        session.connection = None;
        Some(*broker)
    }

    /// Returns whether refused probes may currently prove this broker dead.
    pub(crate) fn may_probe(&self, broker: BrokerId, now: Instant) -> bool {
        self.sessions.get(&broker).is_some_and(|session| {
            session.connection.is_none()
                && !session.is_fencing_pending
                && session.ignores_refusals_until <= now
        })
    }

    /// Marks a registration as proven dead. Returns whether the caller must fence it.
    pub(crate) fn mark_dead(&mut self, broker: BrokerId, epoch: BrokerEpoch) -> bool {
        match self.sessions.get_mut(&broker) {
            Some(session)
                if session.epoch == epoch
                    && session.connection.is_none()
                    && !session.is_fencing_pending =>
            {
                session.has_ended = true;
                session.proven_dead = true;
                session.is_fencing_pending = true;
                true
            }
            _ => false,
        }
    }

    /// Records a refused probe. It is ignored while the heartbeat connection is open.
    pub(crate) fn on_probe_refused(&mut self, broker: BrokerId, epoch: BrokerEpoch) {
        if let Some(session) = self.sessions.get_mut(&broker)
            && session.epoch == epoch
            && session.connection.is_none()
        {
            session.has_ended = true;
        }
    }

    pub(crate) fn on_shutdown_approved(&mut self, broker: BrokerId) {
        if let Some(session) = self.sessions.get_mut(&broker) {
            session.has_ended = true;
        }
    }

    /// Returns the state of the registered process. A lost connection alone does not release its
    /// broker ID.
    pub(crate) fn registered_process(&self, broker: BrokerId, now: Instant) -> RegisteredProcess {
        match self.sessions.get(&broker) {
            Some(session) if session.expires_at(self.timeout) <= now => {
                RegisteredProcess::WithoutSession
            }
            Some(session) if session.has_ended => RegisteredProcess::Exited,
            Some(_) => RegisteredProcess::PossiblyRunning,
            None => RegisteredProcess::WithoutSession,
        }
    }

    /// Returns whether this controller has received a heartbeat from the registered process.
    pub(crate) fn has_heartbeat(&self, broker: BrokerId) -> bool {
        self.sessions
            .get(&broker)
            .is_some_and(|session| session.has_heartbeat)
    }

    /// Returns the highest `min.insync.replicas` in the properties file of any broker.
    pub(crate) fn highest_static_min_isr(&self) -> Option<i32> {
        self.sessions
            .values()
            .filter_map(|it| it.static_min_isr)
            .max()
    }

    /// Returns the retention defaults that the registered process of `broker` has reported.
    pub(crate) fn retention_defaults(&self, broker: BrokerId) -> RetentionDefaults<'_> {
        let session = self.sessions.get(&broker);
        RetentionDefaults(session.map_or("", |it| &it.retention_defaults))
    }

    /// Returns the unfenced brokers that have sent no heartbeat to this controller.
    pub(crate) fn unconfirmed_brokers(&self, image: &Image) -> Vec<BrokerId> {
        let unfenced = image.brokers().values().filter(|broker| !broker.fenced);
        let ids = unfenced.map(|broker| broker.id);
        ids.filter(|id| !self.has_heartbeat(*id)).collect()
    }

    /// Starts the session of a committed registration, replacing that of the previous epoch.
    pub(crate) fn on_registered(&mut self, broker: BrokerId, epoch: BrokerEpoch, now: Instant) {
        match self.sessions.get(&broker) {
            Some(session) if session.epoch == epoch => {}
            _ => {
                self.sessions.insert(broker, Session::new(epoch, now));
            }
        }
    }

    pub(crate) fn set_shutdown_offset(&mut self, broker: BrokerId, offset: Offset) {
        if let Some(session) = self.sessions.get_mut(&broker) {
            session.shutdown_offset = Some(offset);
        }
    }

    pub(crate) fn on_fenced(&mut self, broker: BrokerId) {
        if let Some(session) = self.sessions.get_mut(&broker) {
            session.is_fencing_pending = false;
        }
    }

    pub(crate) fn shutdown_offset(&self, broker: BrokerId) -> Option<Offset> {
        self.sessions.get(&broker)?.shutdown_offset
    }

    /// Returns the metadata offset that a broker last reported.
    pub(crate) fn applied_offset(&self, broker: BrokerId) -> Option<Offset> {
        let session = self.sessions.get(&broker).filter(|it| it.has_heartbeat)?;
        Some(session.metadata_offset)
    }

    /// The lowest metadata offset that an active broker has reported.
    pub(crate) fn lowest_active_offset(&self, image: &Image) -> Offset {
        let active = image.brokers().values().filter(|broker| broker.is_active());
        let offset = |id| {
            self.sessions
                .get(&id)
                .map_or(Offset::NONE, |session| session.metadata_offset)
        };
        active
            .map(|broker| offset(broker.id))
            .min()
            .unwrap_or(Offset::MAX)
    }

    /// Extends every session to last `at_least` from now. Used after this controller has stalled,
    /// when heartbeats may be waiting unread.
    pub(crate) fn extend_all(&mut self, at_least: Duration, now: Instant) {
        for session in self.sessions.values_mut() {
            let timeout = session.effective_timeout(self.timeout);
            session.renewed_at = session.renewed_at.max(now + at_least - timeout);
        }
    }

    /// Returns `Some` if at least two brokers other than `local_id` are unfenced, and no broker
    /// other than `local_id` has sent a heartbeat for half a session.
    pub(crate) fn heartbeat_gap(
        &self,
        image: &Image,
        local_id: BrokerId,
        now: Instant,
    ) -> Option<HeartbeatGap> {
        let others = || self.sessions.iter().filter(|(id, _)| **id != local_id);
        let is_unfenced = |id| image.broker(id).is_some_and(|broker| !broker.fenced);
        let possibly_running =
            others().filter(|(id, session)| is_unfenced(**id) && !session.is_fencing_pending);
        let since = others().map(|(_, session)| session.last_heartbeat).max()?;
        let had_contact = others().any(|(_, session)| session.has_heartbeat);
        let is_silent = possibly_running.count() >= 2 && now.since(since) >= self.timeout / 2;
        is_silent.then_some(HeartbeatGap { since, had_contact })
    }

    /// Returns when the brokers other than `local_id` have had half a session, and at least two
    /// heartbeat intervals, to make contact. Returns `None` if one of them has done so.
    pub(crate) fn first_contact_deadline(
        &self,
        local_id: BrokerId,
        heartbeat_interval: Duration,
    ) -> Option<Instant> {
        let others = || self.sessions.iter().filter(|(id, _)| **id != local_id);
        if others().any(|(_, session)| session.has_heartbeat) {
            return None;
        }
        let wait = (self.timeout / 2).max(heartbeat_interval * 2);
        Some(others().map(|(_, session)| session.renewed_at).max()? + wait)
    }

    /// Postpones fencing until `until`. Sessions still expire, so a restarted broker can register.
    pub(crate) fn postpone_fencing(&mut self, until: Instant) {
        self.fence_not_before = until;
    }

    /// Returns the unfenced brokers whose sessions have expired. Each is returned only once.
    pub(crate) fn take_expired(&mut self, image: &Image, now: Instant) -> Vec<BrokerId> {
        let mut expired = Vec::new();
        for (&broker, session) in &mut self.sessions {
            let is_unfenced = image.broker(broker).is_some_and(|broker| !broker.fenced);
            if is_unfenced && !session.is_fencing_pending && session.expires_at(self.timeout) <= now
            {
                session.is_fencing_pending = true;
                session.has_expired = true;
                expired.push(broker);
            }
        }
        expired
    }

    /// Returns the brokers that this controller fenced only because their heartbeats stopped.
    pub(crate) fn fenced_by_timeout(&self) -> Vec<BrokerId> {
        let sessions = self.sessions.iter();
        let silent =
            sessions.filter(|(_, it)| it.has_expired && !it.is_fencing_pending && !it.has_ended);
        silent.map(|(id, _)| *id).collect()
    }

    /// Clears the expirations that [`Self::fenced_by_timeout`] reports.
    pub(crate) fn forget_expirations(&mut self) {
        self.sessions
            .values_mut()
            .for_each(|session| session.has_expired = false);
    }

    /// When the next broker is due to be fenced.
    pub(crate) fn next_deadline(&self, image: &Image) -> Instant {
        let is_unfenced = |id: &BrokerId| image.broker(*id).is_some_and(|broker| !broker.fenced);
        let ends = self
            .sessions
            .iter()
            .filter(|(id, session)| !session.is_fencing_pending && is_unfenced(id))
            .map(|(_, session)| session.expires_at(self.timeout));
        let first = ends.min().unwrap_or(Instant::NEVER);
        first.max(self.fence_not_before)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const BROKER: BrokerId = BrokerId(4);
    const EPOCH: BrokerEpoch = BrokerEpoch(9);

    /// Returns the length of a 3 s session after heartbeats at these intervals.
    fn session_timeout_after(intervals_ms: &[u64]) -> Duration {
        let mut sessions = BrokerSessions::new(Duration::from_secs(3));
        let mut now = Instant(0);
        for &interval in intervals_ms {
            now = now + Duration::from_millis(interval);
            sessions.renew(BROKER, EPOCH, Offset(0), ConnectionId(1), now);
        }
        sessions.sessions[&BROKER]
            .expires_at(sessions.timeout)
            .since(now)
    }

    #[test]
    fn only_regular_heartbeat_intervals_lengthen_session_timeout() {
        let outages = [500, 500, 60_000].repeat(5);
        assert_eq!(session_timeout_after(&outages), Duration::from_secs(3));
        assert!(session_timeout_after(&[5000; 30]) > Duration::from_secs(5));
    }

    #[test]
    fn first_contact_is_not_due_before_second_heartbeat() {
        let mut sessions = BrokerSessions::new(Duration::from_secs(3));
        sessions.on_registered(BROKER, EPOCH, Instant(0));
        for (interval_ms, wait_ms) in [(500, 1500), (2500, 5000)] {
            let [interval, wait] = [interval_ms, wait_ms].map(Duration::from_millis);
            let deadline = sessions.first_contact_deadline(BrokerId(1), interval);
            assert_eq!(deadline, Some(Instant(0) + wait));
        }
    }

    #[test]
    fn unreachable_reports_shorten_session_only_before_first_heartbeat() {
        let (begin, timeout) = (Instant(0), Duration::from_secs(3));
        let mut sessions = BrokerSessions::new(timeout);
        for broker in [BROKER, BrokerId(5), BrokerId(6)] {
            sessions.on_registered(broker, EPOCH, begin);
        }
        let report = BrokerReport {
            unreachable: vec![BROKER],
            ..BrokerReport::default()
        };
        sessions.set_report(BrokerId(5), report.clone(), begin);
        assert_eq!(
            sessions.sessions[&BROKER].effective_timeout(timeout),
            timeout
        );
        sessions.set_report(BrokerId(6), report.clone(), begin);
        assert_eq!(
            sessions.sessions[&BROKER].effective_timeout(timeout),
            timeout / 3
        );
        sessions.renew(BROKER, EPOCH, Offset(0), ConnectionId(1), begin);
        sessions.set_report(BrokerId(5), report, begin);
        assert_eq!(
            sessions.sessions[&BROKER].effective_timeout(timeout),
            timeout
        );
    }

    #[test]
    fn broker_counts_as_exited_only_after_shutdown_or_refused_probe() {
        let (begin, connection) = (Instant(0), ConnectionId(1));
        let mut sessions = BrokerSessions::new(Duration::from_secs(3));
        let process = |sessions: &BrokerSessions| sessions.registered_process(BROKER, begin);
        assert_eq!(process(&sessions), RegisteredProcess::WithoutSession);
        sessions.on_registered(BROKER, EPOCH, begin);
        sessions.renew(BROKER, EPOCH, Offset(0), connection, begin);
        sessions.on_probe_refused(BROKER, EPOCH);
        assert_eq!(process(&sessions), RegisteredProcess::PossiblyRunning);
        sessions.on_disconnect(connection);
        assert_eq!(process(&sessions), RegisteredProcess::PossiblyRunning);
        sessions.on_probe_refused(BROKER, BrokerEpoch(8));
        assert_eq!(process(&sessions), RegisteredProcess::PossiblyRunning);
        sessions.on_probe_refused(BROKER, EPOCH);
        assert_eq!(process(&sessions), RegisteredProcess::Exited);
        sessions.renew(BROKER, EPOCH, Offset(0), connection, begin);
        assert_eq!(process(&sessions), RegisteredProcess::PossiblyRunning);
        sessions.on_shutdown_approved(BROKER);
        assert_eq!(process(&sessions), RegisteredProcess::Exited);
        let end = begin + Duration::from_secs(3);
        let after = sessions.registered_process(BROKER, end);
        assert_eq!(after, RegisteredProcess::WithoutSession);
    }
}
