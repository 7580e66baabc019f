//! Asks several brokers for some of their settings, and collects the responses.

use std::sync::Arc;

use metadata::ConfigResourceType;
use protocol::ErrorCode;
use protocol::messages::describe_configs::{
    DescribeConfigsRequest, DescribeConfigsResource, DescribeConfigsResult,
};
use replicas::locked;
use replicas::runtime::calls::{Calls, Target};
use replicas::runtime::context::Context;
use replicas::runtime::sync::Mutex;
use types::BrokerId;

use crate::broker::Broker;

/// The settings of the brokers that have responded without an error.
pub(super) type BrokerSettings = Vec<(BrokerId, DescribeConfigsResult)>;

/// Each request in flight holds a reference to its query.
struct Query<F> {
    /// A leaf lock.
    results: Mutex<BrokerSettings>,
    finish: F,
}

impl<F: FnOnce(&Broker, &mut Context<'_>, BrokerSettings)> Query<F> {
    /// Drops a reference, and finishes the query if that was the last one.
    fn release(self: Arc<Self>, broker: &Broker, cx: &mut Context<'_>) {
        if let Some(Self { results, finish }) = Arc::into_inner(self) {
            let results = std::mem::take(&mut *locked(&results));
            finish(broker, cx, results);
        }
    }
}

/// Requests the settings `keys`, with all their sources, from each of `targets`. Calls `finish`
/// once all requests have ended, which is immediately if there are none.
pub(super) fn query_brokers(
    (broker, calls): (&Broker, &Calls<Broker>),
    cx: &mut Context<'_>,
    targets: Vec<Target>,
    keys: &[&'static str],
    finish: impl FnOnce(&Broker, &mut Context<'_>, BrokerSettings) + Send + Sync + 'static,
) {
    let results = Mutex::default();
    let query = Arc::new(Query { results, finish });
    for to in targets {
        let (id, query) = (to.node, Arc::clone(&query));
        calls.send(cx, to, request(id, keys), move |broker, cx, response| {
            let result = response.ok().and_then(|mut it| it.results.pop());
            let result = result.filter(|it| it.error_code == ErrorCode::None.code());
            locked(&query.results).extend(result.map(|it| (id, it)));
            query.release(broker, cx);
        });
    }
    query.release(broker, cx);
}

fn request(broker: BrokerId, keys: &[&'static str]) -> DescribeConfigsRequest {
    DescribeConfigsRequest {
        resources: vec![DescribeConfigsResource {
            resource_type: ConfigResourceType::BROKER.0,
            resource_name: broker.to_string().into(),
            configuration_keys: Some(keys.iter().map(|&key| key.into()).collect()),
        }],
        include_synonyms: true,
        ..DescribeConfigsRequest::default()
    }
}
