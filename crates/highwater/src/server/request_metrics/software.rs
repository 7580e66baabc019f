//! Counts connections by the client software that they report in ApiVersions (KIP-511).

use std::collections::BTreeMap;

use bytes::Bytes;
use protocol::messages::api_versions::ApiVersionsRequest;
use protocol::{ApiKey, Message as _, decode_request_header};

/// Maximum length of a software name or version.
const LENGTH_MAX: usize = 64;
/// Maximum number of distinct label sets. Clients choose the names, so they must be bounded.
const LABEL_SETS_MAX: usize = 100;
/// The label for clients beyond [`LABEL_SETS_MAX`].
const OVERFLOW_LABEL: &str = "others";

/// The name and version of a client library.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(super) struct ClientSoftware {
    pub(super) name: String,
    pub(super) version: String,
}

impl ClientSoftware {
    /// Extracts the client software from an ApiVersions request. Returns `None` for other requests,
    /// and if the name or version is not usable as a metric label.
    pub(super) fn from_request(request: &Bytes) -> Option<Self> {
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
fn valid_label(text: &str) -> Option<String> {
    let is_allowed = |letter: u8| letter.is_ascii_alphanumeric() || b"-.".contains(&letter);
    let is_usable = (1..=LENGTH_MAX).contains(&text.len()) && text.bytes().all(is_allowed);
    is_usable.then(|| text.to_owned())
}

/// Connection counts by client software and listener.
#[derive(Debug, Default)]
pub(super) struct ConnectionCounts(BTreeMap<(ClientSoftware, String), usize>);

impl ConnectionCounts {
    pub(super) fn add(&mut self, software: &ClientSoftware, listener: &str) {
        let mut key = (software.clone(), listener.to_owned());
        if self.0.len() >= LABEL_SETS_MAX && !self.0.contains_key(&key) {
            key.0 = ClientSoftware {
                name: OVERFLOW_LABEL.to_owned(),
                version: OVERFLOW_LABEL.to_owned(),
            };
        }
        *self.0.entry(key).or_default() += 1;
    }

    pub(super) fn counts(&self) -> impl Iterator<Item = (&ClientSoftware, &str, usize)> {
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
        for version in 0..LABEL_SETS_MAX + 5 {
            let software = ClientSoftware {
                name: "a".to_owned(),
                version: version.to_string(),
            };
            clients.add(&software, "L");
        }
        let others = clients
            .counts()
            .find(|(software, ..)| software.name == OVERFLOW_LABEL);
        assert_eq!(others.map(|(_, _, count)| count), Some(5));
        assert_eq!(clients.counts().count(), LABEL_SETS_MAX + 1);
    }
}
