//! Decides which requests of a connection may be in flight at the same time.
//!
//! A request must observe the effects of earlier requests on its connection. Kafka guarantees this
//! by handling one request at a time. Highwater handles requests concurrently when the client
//! cannot tell the difference, so that a pipelining producer does not wait.

use protocol::{ApiKey, Listener};

/// Determines which other requests of the connection may be in flight together with a request.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Concurrency {
    /// Starts only when no earlier request is in flight.
    Exclusive,
    /// May overlap with requests of the same API. This is safe because Produce requests append in
    /// arrival order, and a Fetch request completes any earlier fetch in its session.
    SameApi(ApiKey),
    /// Never waits for or blocks another request. Used for controller APIs, which the controller
    /// processes in arrival order.
    Unrestricted,
}

impl Concurrency {
    /// Classifies a request by the API key at the start of its header.
    pub(crate) fn of_request(request: &[u8]) -> Self {
        let key = request.first_chunk().map(|key| i16::from_be_bytes(*key));
        match key.and_then(ApiKey::from_code) {
            Some(api @ (ApiKey::Produce | ApiKey::Fetch)) => Self::SameApi(api),
            Some(api) if !api.listeners().contains(&Listener::Broker) => Self::Unrestricted,
            _ => Self::Exclusive,
        }
    }
}

/// The in-flight requests of a connection, excluding [`Concurrency::Unrestricted`] ones.
#[derive(Debug, Default)]
pub(crate) struct Pipeline {
    in_flight: usize,
    /// The class that all in-flight requests share.
    concurrency: Option<Concurrency>,
}

impl Pipeline {
    /// Starts a request and returns `true`, unless it must wait.
    pub(crate) fn try_start(&mut self, concurrency: Concurrency) -> bool {
        if concurrency == Concurrency::Unrestricted {
            return true;
        }
        let can_overlap =
            concurrency != Concurrency::Exclusive && self.concurrency == Some(concurrency);
        if self.in_flight > 0 && !can_overlap {
            return false;
        }
        self.concurrency = Some(concurrency);
        self.in_flight += 1;
        true
    }

    /// Records that a started request has completed.
    pub(crate) fn finish(&mut self, concurrency: Concurrency) {
        if concurrency != Concurrency::Unrestricted {
            self.in_flight -= 1;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn concurrency_of(api: ApiKey) -> Concurrency {
        Concurrency::of_request(&api.code().to_be_bytes())
    }

    #[test]
    fn only_independent_requests_overlap() {
        for (first, second, overlap) in [
            (ApiKey::Produce, ApiKey::Produce, true),
            (ApiKey::Fetch, ApiKey::Fetch, true),
            (ApiKey::AlterPartition, ApiKey::BrokerHeartbeat, true),
            (ApiKey::Envelope, ApiKey::CreateTopics, true),
            (ApiKey::Produce, ApiKey::ListOffsets, false),
            (ApiKey::Produce, ApiKey::Fetch, false),
            (ApiKey::Fetch, ApiKey::Produce, false),
            (ApiKey::OffsetCommit, ApiKey::OffsetFetch, false),
            (ApiKey::CreateTopics, ApiKey::Metadata, false),
            (ApiKey::JoinGroup, ApiKey::JoinGroup, false),
        ] {
            let mut pipeline = Pipeline::default();
            assert!(pipeline.try_start(concurrency_of(first)));
            assert_eq!(
                pipeline.try_start(concurrency_of(second)),
                overlap,
                "{second} behind {first}"
            );
            if !overlap {
                pipeline.finish(concurrency_of(first));
                assert!(
                    pipeline.try_start(concurrency_of(second)),
                    "{second} after {first}"
                );
            }
        }
    }

    #[test]
    fn request_with_unknown_api_key_is_exclusive() {
        assert_eq!(Concurrency::of_request(&[0]), Concurrency::Exclusive);
        assert_eq!(
            Concurrency::of_request(&i16::MAX.to_be_bytes()),
            Concurrency::Exclusive
        );
    }
}
