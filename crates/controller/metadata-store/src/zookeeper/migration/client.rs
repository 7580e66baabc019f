//! A ZooKeeper session that runs one list of operations at a time.

use std::collections::VecDeque;

use environment::{
    Operation, OperationId, OperationResponse, Output, SessionNumber, SessionState,
    ZookeeperClientSettings, ZookeeperError, ZookeeperEvent, ZookeeperRequest,
};

use super::super::operations::with_chroot;
use crate::Effects;

const IN_FLIGHT_READS_MAX: usize = 1_000;
const IN_FLIGHT_WRITES_MAX: usize = 8;

/// The results of a list of operations, in order.
pub(super) type Results = Vec<Result<OperationResponse, ZookeeperError>>;

#[derive(Debug)]
pub(super) struct Client {
    settings: ZookeeperClientSettings,
    chroot: String,
    number: SessionNumber,
    is_open: bool,
    /// The session ID while connected.
    connected_as: Option<i64>,
    last_operation: u64,
    unsent: VecDeque<Operation>,
    in_flight: VecDeque<OperationId>,
    results: Results,
    failure: Option<String>,
}

impl Client {
    pub(super) fn new(settings: ZookeeperClientSettings, chroot: String) -> Self {
        Self {
            settings,
            chroot,
            number: SessionNumber(0),
            is_open: false,
            connected_as: None,
            last_operation: 0,
            unsent: VecDeque::new(),
            in_flight: VecDeque::new(),
            results: Vec::new(),
            failure: None,
        }
    }

    pub(super) fn session_id(&self) -> Option<i64> {
        self.connected_as
    }

    pub(super) fn close(&mut self, effects: &mut Effects) {
        if std::mem::take(&mut self.is_open) {
            effects
                .outputs
                .push(Output::Zookeeper(ZookeeperRequest::Close(self.number)));
        }
        self.fail("the ZooKeeper session is closed".to_owned());
    }

    /// Starts a list of operations, and opens a session if necessary.
    pub(super) fn submit(&mut self, operations: Vec<Operation>, effects: &mut Effects) {
        assert!(self.in_flight.is_empty(), "one list runs at a time");
        (self.unsent, self.results, self.failure) = (operations.into(), Vec::new(), None);
        if !std::mem::replace(&mut self.is_open, true) {
            self.number = SessionNumber(self.number.0 + 1);
            let open = ZookeeperRequest::Open(self.number, self.settings.clone());
            effects.outputs.push(Output::Zookeeper(open));
        }
        self.send(effects);
    }

    /// Returns the outcome once all operations have completed or the connection has failed.
    pub(super) fn take_results(&mut self) -> Option<Result<Results, String>> {
        let is_complete = self.unsent.is_empty() && self.in_flight.is_empty();
        is_complete.then(|| match self.failure.take() {
            Some(failure) => Err(failure),
            None => Ok(std::mem::take(&mut self.results)),
        })
    }

    pub(super) fn on_event(&mut self, event: ZookeeperEvent, effects: &mut Effects) {
        match event {
            ZookeeperEvent::Session(number, state) if number == self.number && self.is_open => {
                self.on_session(state);
            }
            ZookeeperEvent::Done(id, result) if self.in_flight.front() == Some(&id) => {
                self.in_flight.pop_front();
                self.results.push(result);
            }
            _ => {}
        }
        self.send(effects);
    }

    fn on_session(&mut self, state: SessionState) {
        match state {
            SessionState::Connected { id, .. } => self.connected_as = Some(id),
            SessionState::Disconnected { .. } => {
                self.fail(ZookeeperError::Disconnected.to_string());
            }
            SessionState::Expired => {
                self.is_open = false;
                self.fail(ZookeeperError::Expired.to_string());
            }
            SessionState::Failed(reason) => {
                self.is_open = false;
                self.fail(reason);
            }
        }
    }

    fn fail(&mut self, reason: String) {
        (self.connected_as, self.failure) = (None, Some(reason));
        self.unsent.clear();
        self.in_flight.clear();
    }

    fn send(&mut self, effects: &mut Effects) {
        let limit = match self.unsent.front() {
            Some(Operation::Write(_)) => IN_FLIGHT_WRITES_MAX,
            _ => IN_FLIGHT_READS_MAX,
        };
        while self.connected_as.is_some()
            && self.in_flight.len() < limit
            && let Some(operation) = self.unsent.pop_front()
        {
            self.last_operation += 1;
            let id = OperationId(self.last_operation);
            self.in_flight.push_back(id);
            let request = ZookeeperRequest::Submit(id, with_chroot(&self.chroot, operation));
            effects.outputs.push(Output::Zookeeper(request));
        }
    }
}
