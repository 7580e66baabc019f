//! Decides which requests of a connection may be in flight at the same time.
//!
//! A request must observe the effects of earlier requests on its connection. Kafka guarantees this
//! by handling one request at a time. Highwater overlaps requests where that cannot be observed, so
//! that a pipelining producer does not wait.

use protocol::{ApiKey, Listener};

/// The other requests with which a request may overlap.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
// RENAME Turn Concurrency
pub(crate) enum Turn {
    /// Starts only when no earlier request is in flight.
    // RENAME Alone Exclusive
    Alone,
    /// May overlap with requests of the same API. Produce appends in arrival order, and a Fetch
    /// completes an earlier one in its session.
    // RENAME Among SameApi
    Among(ApiKey),
    /// Never waits for or blocks another request. Used for controller APIs, which the controller
    /// processes in arrival order.
    // RENAME Free Unrestricted
    Free,
}

impl Turn {
    /// Classifies a request by the API key at the start of its header.
    pub(crate) fn of(request: &[u8]) -> Self {
        let key = request.first_chunk().map(|key| i16::from_be_bytes(*key));
        match key.and_then(ApiKey::from_code) {
            Some(api @ (ApiKey::Produce | ApiKey::Fetch)) => Self::Among(api),
            Some(api) if !api.listeners().contains(&Listener::Broker) => Self::Free,
            _ => Self::Alone,
        }
    }
}

/// The in-flight requests of a connection, excluding [`Concurrency::Unrestricted`] ones.
#[derive(Debug, Default)]
// RENAME Turns Pipeline
pub(crate) struct Turns {
    // RENAME under_way in_flight
    under_way: usize,
    /// The class that all in-flight requests share.
    // RENAME turn concurrency
    turn: Option<Turn>,
}

impl Turns {
    /// Starts a request and returns `true`, unless it must wait.
    // RENAME begin try_start
    pub(crate) fn begin(&mut self, turn: Turn) -> bool {
        if turn == Turn::Free {
            return true;
        }
        let joins = turn != Turn::Alone && self.turn == Some(turn);
        if self.under_way > 0 && !joins {
            return false;
        }
        self.turn = Some(turn);
        self.under_way += 1;
        true
    }

    /// Records that a started request has completed.
    // RENAME end finish
    pub(crate) fn end(&mut self, turn: Turn) {
        if turn != Turn::Free {
            self.under_way -= 1;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn turn(api: ApiKey) -> Turn {
        Turn::of(&api.code().to_be_bytes())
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
            let mut turns = Turns::default();
            assert!(turns.begin(turn(first)));
            assert_eq!(
                turns.begin(turn(second)),
                overlap,
                "{second} behind {first}"
            );
            if !overlap {
                turns.end(turn(first));
                assert!(turns.begin(turn(second)), "{second} after {first}");
            }
        }
    }

    #[test]
    fn request_with_unknown_api_key_is_exclusive() {
        assert_eq!(Turn::of(&[0]), Turn::Alone);
        assert_eq!(Turn::of(&i16::MAX.to_be_bytes()), Turn::Alone);
    }
}
