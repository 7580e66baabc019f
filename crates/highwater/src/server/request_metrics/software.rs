//! Counts connections by the client software that they report in ApiVersions (KIP-511).

use std::collections::BTreeMap;

use bytes::Bytes;
use protocol::messages::api_versions::ApiVersionsRequest;
use protocol::{ApiKey, Message as _, decode_request_header};

/// Maximum length of a software name or version.
const LENGTH_MAX: usize = 64;
/// Maximum number of distinct label sets. Clients choose the names, so they must be bounded.
// RENAME KINDS_MAX LABEL_SETS_MAX
const KINDS_MAX: usize = 100;
/// The label for clients beyond [`LABEL_SETS_MAX`].
const OTHERS: &str = "others";

/// The name and version of a client library.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
// RENAME Software ClientSoftware
pub(super) struct Software {
    pub(super) name: String,
    pub(super) version: String,
}

impl Software {
    /// Extracts the client software from an ApiVersions request. Returns `None` for other requests,
    /// and if the name or version is not usable as a metric label.
    // RENAME of from_request
    pub(super) fn of(request: &Bytes) -> Option<Self> {
        let (header, mut reader) = decode_request_header(request.clone()).ok()?;
        if header.api_key != ApiKey::ApiVersions.code() {
            return None;
        }
        let body = ApiVersionsRequest::decode(&mut reader, header.api_version).ok()?;
        Some(Self {
            name: valid_label(&body.client_software_name)?,
            version: valid_label(&body.client_software_version)?,
        })
    }
}

/// Returns `text` if it is usable as a metric label: 1 to [`LENGTH_MAX`] ASCII letters, digits, `-`
/// or `.`.
fn valid_label(word: &str) -> Option<String> {
    let fits = |letter: u8| letter.is_ascii_alphanumeric() || b"-.".contains(&letter);
    let is_plain = (1..=LENGTH_MAX).contains(&word.len()) && word.bytes().all(fits);
    is_plain.then(|| word.to_owned())
}

/// Connection counts by client software and listener.
#[derive(Debug, Default)]
pub(super) struct ConnectionCounts(BTreeMap<(Software, String), usize>);

impl ConnectionCounts {
    pub(super) fn add(&mut self, software: &Software, listener: &str) {
        let mut kind = (software.clone(), listener.to_owned());
        if self.0.len() >= KINDS_MAX && !self.0.contains_key(&kind) {
            kind.0 = Software {
                name: OTHERS.to_owned(),
                version: OTHERS.to_owned(),
            };
        }
        *self.0.entry(kind).or_default() += 1;
    }

    pub(super) fn counts(&self) -> impl Iterator<Item = (&Software, &str, usize)> {
        let counts = self.0.iter();
        counts.map(|((software, listener), count)| (software, listener.as_str(), *count))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_unusable_as_metric_labels_are_not_reported() {
        assert_eq!(
            valid_label("apache-kafka-java"),
            Some("apache-kafka-java".to_owned())
        );
        assert_eq!(
            [
                valid_label(""),
                valid_label("a\"b"),
                valid_label(&"a".repeat(65))
            ],
            [None, None, None]
        );
    }

    #[test]
    fn excess_client_versions_share_one_metric_label() {
        let mut clients = ConnectionCounts::default();
        for version in 0..KINDS_MAX + 5 {
            let software = Software {
                name: "a".to_owned(),
                version: version.to_string(),
            };
            clients.add(&software, "L");
        }
        let others = clients
            .counts()
            .find(|(software, ..)| software.name == OTHERS);
        assert_eq!(others.map(|(_, _, count)| count), Some(5));
        assert_eq!(clients.counts().count(), KINDS_MAX + 1);
    }
}
// RENAME all word text
// RENAME all fits is_allowed
// RENAME all is_plain is_usable
// RENAME all kind key
