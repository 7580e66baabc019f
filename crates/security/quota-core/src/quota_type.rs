//! Quota types and entity types, with Kafka's names.

/// Entity type of user quotas.
pub const USER: &str = "user";
/// Entity type of client ID quotas.
pub const CLIENT_ID: &str = "client-id";
/// Entity type of IP address quotas.
pub const IP: &str = "ip";

/// The quantity that a quota limits.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum QuotaType {
    /// Produced bytes per second.
    Produce,
    /// Fetched bytes per second.
    Fetch,
    /// Request handling time, as a percentage of one thread.
    RequestTime,
    /// Partitions created or deleted per second.
    ControllerMutation,
    /// New connections per second from one address.
    ConnectionRate,
}

impl QuotaType {
    pub const ALL: [Self; 5] = [
        Self::Produce,
        Self::Fetch,
        Self::RequestTime,
        Self::ControllerMutation,
        Self::ConnectionRate,
    ];

    /// Returns Kafka's configuration key for the quota.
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

    #[must_use]
    pub fn from_key(key: &str) -> Option<Self> {
        Self::ALL.into_iter().find(|known| known.key() == key)
    }

    /// Returns whether the quota applies to IP addresses rather than to users and client IDs.
    #[must_use]
    pub fn is_for_addresses(self) -> bool {
        self == Self::ConnectionRate
    }

    /// Returns the maximum value of an integer quota, or `None` if fractions are allowed.
    pub(crate) fn integer_max(self) -> Option<f64> {
        match self {
            // Kafka's `Long.MAX_VALUE` rounds up to 2^63 when it is compared with a double.
            Self::Produce | Self::Fetch => Some(9_223_372_036_854_775_808.0),
            Self::ConnectionRate => Some(f64::from(i32::MAX)),
            Self::RequestTime | Self::ControllerMutation => None,
        }
    }
}
