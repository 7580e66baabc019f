//! Which requests of one connection may be under way at the same time.
//!
//! A request must see what those before it on its connection did, as in Kafka, which takes the next one when the last one is
//! answered. Only requests that cannot see each other overlap, so that a producer that sends ahead loses no time.

use protocol::{ApiKey, Listener};

/// How a request waits for its turn.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Turn {
    /// It begins when nothing before it is under way.
    Alone,
    /// It begins while only requests of the same API are under way: Produce appends in the order of arrival, and a Fetch
    /// ends an earlier one of its session.
    Among(ApiKey),
    /// It neither waits nor is waited for: nodes send it to each other, and the controller decides in the order of arrival.
    Free,
}

impl Turn {
    /// The turn of a request, by the API key at the front of its header.
    pub(crate) fn of(request: &[u8]) -> Self {
        let key = request.first_chunk().map(|key| i16::from_be_bytes(*key));
        match key.and_then(ApiKey::from_code) {
            Some(api @ (ApiKey::Produce | ApiKey::Fetch)) => Self::Among(api),
            Some(api) if !api.listeners().contains(&Listener::Broker) => Self::Free,
            _ => Self::Alone,
        }
    }
}

/// The requests of one connection that began and are not answered, without those that are [`Turn::Free`].
#[derive(Debug, Default)]
pub(crate) struct Turns {
    under_way: usize,
    /// All of them have this turn.
    turn: Option<Turn>,
}

impl Turns {
    /// Begins a request if it is its turn, and says whether it is.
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

    /// Notes that a request which began is answered.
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
    fn only_requests_that_cannot_see_each_other_overlap() {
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
    fn a_request_without_a_known_api_key_waits() {
        assert_eq!(Turn::of(&[0]), Turn::Alone);
        assert_eq!(Turn::of(&i16::MAX.to_be_bytes()), Turn::Alone);
    }
}
