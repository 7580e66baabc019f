//! Properties of each API: versions, header versions and listeners.

use std::fmt;

pub use crate::generated::api_key::ApiKey;
use crate::generated::api_key::ROWS;

/// The type of listener on which an API is served.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Listener {
    Broker,
    Controller,
}

/// The versions of an API.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct VersionRange {
    pub lowest: i16,
    /// The highest stable version.
    pub highest: i16,
    /// An unstable version above `highest`, which may still change.
    pub unstable: Option<i16>,
}

impl VersionRange {
    /// Creates a range without an unstable version.
    pub(crate) const fn stable(lowest: i16, highest: i16) -> Self {
        Self {
            lowest,
            highest,
            unstable: None,
        }
    }

    /// Returns whether `version` is in the range, including the unstable version.
    #[must_use]
    pub fn contains(self, version: i16) -> bool {
        self.is_stable(version) || self.unstable == Some(version)
    }

    /// Returns whether `version` is one of the stable versions.
    #[must_use]
    pub fn is_stable(self, version: i16) -> bool {
        self.lowest <= version && version <= self.highest
    }

    /// Returns the highest version, including the unstable one.
    #[must_use]
    pub fn latest_unstable(self) -> i16 {
        self.unstable.unwrap_or(self.highest)
    }

    pub fn all(self) -> impl Iterator<Item = i16> {
        (self.lowest..=self.highest).chain(self.unstable)
    }
}

pub(crate) struct Row {
    pub(crate) key: ApiKey,
    pub(crate) name: &'static str,
    pub(crate) versions: VersionRange,
    pub(crate) flexible_from: i16,
    pub(crate) listeners: &'static [Listener],
}

impl ApiKey {
    fn row(self) -> &'static Row {
        let index = ROWS.binary_search_by_key(&self, |row| row.key);
        index
            .ok()
            .and_then(|index| ROWS.get(index))
            .expect("every API key has a row")
    }

    /// Returns the numeric key used on the wire.
    #[must_use]
    pub fn code(self) -> i16 {
        self as i16
    }

    /// Returns the API with this numeric key, if there is one.
    #[must_use]
    pub fn from_code(code: i16) -> Option<Self> {
        let index = ROWS
            .binary_search_by_key(&code, |row| row.key.code())
            .ok()?;
        ROWS.get(index).map(|row| row.key)
    }

    /// Returns all APIs in ascending key order.
    pub fn all() -> impl Iterator<Item = Self> {
        ROWS.iter().map(|row| row.key)
    }

    /// Returns Kafka's name, such as `ListOffsets`.
    #[must_use]
    pub fn name(self) -> &'static str {
        self.row().name
    }

    /// Returns the versions that Kafka 4.4.0 defines. A server may support fewer.
    #[must_use]
    pub fn versions(self) -> VersionRange {
        self.row().versions
    }

    /// Returns the listener types on which Kafka serves this API.
    #[must_use]
    pub fn listeners(self) -> &'static [Listener] {
        self.row().listeners
    }

    /// Returns whether this version uses compact lengths and tagged fields (KIP-482).
    #[must_use]
    pub fn is_flexible(self, version: i16) -> bool {
        version >= self.row().flexible_from
    }

    #[must_use]
    pub fn request_header_version(self, version: i16) -> i16 {
        if self.is_flexible(version) { 2 } else { 1 }
    }

    /// Returns the response header version. It is always 0 for ApiVersions, because the client
    /// parses that response before it knows the server's versions (KIP-511).
    #[must_use]
    pub fn response_header_version(self, version: i16) -> i16 {
        i16::from(self != Self::ApiVersions && self.is_flexible(version))
    }
}

impl fmt::Display for ApiKey {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.name())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn all_91_api_keys_are_found_by_code() {
        let codes: Vec<i16> = ApiKey::all().map(ApiKey::code).collect();
        let expected: Vec<i16> = (0..=94).filter(|code| !(4..=7).contains(code)).collect();
        assert_eq!(codes, expected);
        for code in -3..200 {
            assert_eq!(
                ApiKey::from_code(code).map(ApiKey::code),
                codes.contains(&code).then_some(code)
            );
        }
    }

    #[test]
    fn only_init_producer_id_has_unstable_version() {
        let versions = ApiKey::InitProducerId.versions();
        assert_eq!((versions.highest, versions.unstable), (5, Some(6)));
        assert!(versions.contains(6) && !versions.is_stable(6) && !versions.contains(7));
        assert_eq!(versions.all().collect::<Vec<_>>(), [0, 1, 2, 3, 4, 5, 6]);
        let unstable: Vec<ApiKey> = ApiKey::all()
            .filter(|api| api.versions().unstable.is_some())
            .collect();
        assert_eq!(unstable, [ApiKey::InitProducerId]);
    }

    #[test]
    fn api_versions_response_header_is_never_flexible() {
        assert_eq!(ApiKey::ApiVersions.request_header_version(3), 2);
        assert_eq!(ApiKey::ApiVersions.response_header_version(3), 0);
        assert_eq!(ApiKey::Metadata.response_header_version(9), 1);
        assert_eq!(ApiKey::SaslHandshake.request_header_version(1), 1);
    }
}
