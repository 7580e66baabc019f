//! What quotas limit, and the names that Kafka gives it.

/// The kind of entity whose quotas are for users.
pub const USER: &str = "user";
/// The kind of entity whose quotas are for client ids.
pub const CLIENT_ID: &str = "client-id";
/// The kind of entity whose quotas are for addresses.
pub const IP: &str = "ip";

/// What a quota limits.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum QuotaType {
    /// Bytes that producers send, per second.
    Produce,
    /// Bytes that consumers fetch, per second.
    Fetch,
    /// Time that requests take, in per cent of one thread.
    RequestTime,
    /// Partitions that are created and deleted, per second.
    ControllerMutation,
    /// Connections that an address opens, per second.
    ConnectionRate,
}

impl QuotaType {
    /// All of them.
    pub const ALL: [Self; 5] = [
        Self::Produce,
        Self::Fetch,
        Self::RequestTime,
        Self::ControllerMutation,
        Self::ConnectionRate,
    ];

    /// Kafka's name of the quota.
    #[must_use]
    pub fn key(self) -> &'static str {
        match self {
            Self::Produce => "producer_byte_rate",
            Self::Fetch => "consumer_byte_rate",
            Self::RequestTime => "request_percentage",
            Self::ControllerMutation => "controller_mutation_rate",
            Self::ConnectionRate => "connection_creation_rate",
        }
    }

    /// The quota that Kafka calls so.
    #[must_use]
    pub fn from_key(key: &str) -> Option<Self> {
        Self::ALL.into_iter().find(|known| known.key() == key)
    }

    /// Whether it is for addresses, and not for users and client ids.
    #[must_use]
    pub fn is_for_addresses(self) -> bool {
        self == Self::ConnectionRate
    }

    /// The highest value of a quota that has to be a whole number.
    pub(crate) fn whole_max(self) -> Option<f64> {
        match self {
            // 2^63, as Kafka's 2^63−1 becomes when it is compared with a value.
            Self::Produce | Self::Fetch => Some(9_223_372_036_854_775_808.0),
            Self::ConnectionRate => Some(f64::from(i32::MAX)),
            Self::RequestTime | Self::ControllerMutation => None,
        }
    }
}
