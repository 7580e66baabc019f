//! Executes [`environment::Output::Store`].

use std::sync::Arc;

use environment::{Event, StoreCall, StoreError};

use super::shared::Shared;

/// Starts a call. Its result is delivered in a separate thread pool, because the node may verify
/// checksums or wait for a lock, which must not stall other transfers.
pub(super) fn submit_call(shared: &Arc<Shared>, node: usize, call: StoreCall) {
    let (id, receiver) = (call.id, Arc::clone(shared));
    let complete = move |result| {
        let (shared, event) = (Arc::clone(&receiver), Event::StoreCompleted(id, result));
        let deliver = move || shared.deliver_event(node, event, None);
        receiver.store_pools.run(node as u64, deliver);
    };
    match &shared.settings().store {
        Some(store) => store.submit(call.request, call.timeout, complete),
        None => complete(Err(StoreError::Failed(
            "no object store is configured".into(),
        ))),
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Barrier;
    use std::sync::mpsc::{Sender, channel};
    use std::time::Duration;

    use environment::{Node, Output, StoreCallId, StoreRequest};
    use settings::{ObjectStoreConfig, StoreBackend};
    use types::Now;

    use super::*;
    use crate::{Driver, DriverSettings, HostedNodeSpec, OsClock, OsStore};

    const TIMEOUT: Duration = Duration::from_secs(60);
    /// More than the client has worker threads.
    const CALLS: usize = 3;

    /// A node that blocks in each store event until all have been delivered.
    struct BlockingNode(Barrier, Sender<Option<StoreError>>);

    impl Node for BlockingNode {
        fn on(&self, _: Now, event: Event, out: &mut Vec<Output>) {
            match event {
                Event::StoreCompleted(_, result) => {
                    self.0.wait();
                    self.1.send(result.err()).expect("awaited");
                }
                _ => out.push(Output::Stopped),
            }
        }

        fn tick(&self, _: Now, _: &mut Vec<Output>) {}
    }

    fn assert_calls_fail_with(store: Option<OsStore>, expected: &StoreError) {
        let (sender, errors) = channel();
        let call = |number| StoreCall {
            id: StoreCallId(number as u64),
            request: StoreRequest::Head {
                key: "absent".into(),
            },
            timeout: TIMEOUT,
        };
        let hosted = HostedNodeSpec {
            name: "broker",
            node: Arc::new(BlockingNode(Barrier::new(CALLS), sender)),
            initial_outputs: (0..CALLS).map(call).map(Output::Store).collect(),
            listeners: Vec::new(),
            uses_control_thread: false,
            tls: crate::NodeTls::default(),
            credentials: Arc::new(crate::NodeCredentials::default),
        };
        let settings = DriverSettings {
            store: store.map(Arc::new),
            ..DriverSettings::default()
        };
        let driver = Driver::start(vec![hosted], OsClock::new(), settings).expect("starts");
        for _ in 0..CALLS {
            assert_eq!(errors.recv_timeout(TIMEOUT), Ok(Some(expected.clone())));
        }
        assert!(driver.stop(TIMEOUT));
    }

    #[test]
    fn blocked_event_handler_does_not_stall_other_calls() {
        let root = tempfile::tempdir().expect("a directory");
        let config = ObjectStoreConfig {
            backend: StoreBackend::Directory(root.path().into()),
            prefix: String::new(),
        };
        let store = OsStore::open(&config, &|_| None).expect("opens");
        assert_calls_fail_with(Some(store), &StoreError::NotFound);
    }

    #[test]
    fn calls_fail_without_a_store() {
        let expected = StoreError::Failed("no object store is configured".into());
        assert_calls_fail_with(None, &expected);
    }
}
