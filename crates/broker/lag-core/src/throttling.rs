//! Consumers whose fetches a quota has recently throttled.

use std::time::Duration;

use crate::fields::{FieldWriter, Fields, truncate_name};

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum ThrottleQuota {
    FetchBytes,
    RequestTime,
}

impl ThrottleQuota {
    /// Returns the quota's name in Kafka.
    #[must_use]
    pub fn name(self) -> &'static str {
        match self {
            Self::FetchBytes => "consumer_byte_rate",
            Self::RequestTime => "request_percentage",
        }
    }
}

/// The latest throttled fetch of a client from one topic.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct ThrottledClient {
    pub user: String,
    pub client_id: String,
    /// The client's address, without the port.
    pub host: String,
    pub topic: String,
    pub quota: ThrottleQuota,
    /// Time since the throttling began.
    pub age: Duration,
    pub throttle_time: Duration,
}

impl ThrottledClient {
    /// Truncates names that are unreasonably long.
    #[must_use]
    pub fn encode(&self) -> String {
        FieldWriter::default()
            .text("user", truncate_name(&self.user))
            .text("client", truncate_name(&self.client_id))
            .text("host", &self.host)
            .text("topic", &self.topic)
            .field("quota", self.quota.name())
            .duration("age.ms", self.age)
            .duration("throttle.ms", self.throttle_time)
            .finish()
    }

    #[must_use]
    pub fn decode(value: &str) -> Option<Self> {
        let fields = Fields::parse(value);
        let name = fields.get("quota")?;
        let quotas = [ThrottleQuota::FetchBytes, ThrottleQuota::RequestTime];
        Some(Self {
            user: fields.text("user")?,
            client_id: fields.text("client")?,
            host: fields.text("host")?,
            topic: fields.text("topic")?,
            quota: quotas.into_iter().find(|quota| quota.name() == name)?,
            age: fields.duration("age.ms")?,
            throttle_time: fields.duration("throttle.ms")?,
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn throttled_client_has_stable_format() {
        let value = "user=CN=a%20b client= host=::1 topic=orders quota=consumer_byte_rate \
                     age.ms=5 throttle.ms=900";
        let client = ThrottledClient::decode(value).unwrap();
        assert_eq!((&*client.user, &*client.client_id), ("CN=a b", ""));
        assert_eq!(client.encode(), value);
    }
}
