//! Which libraries clients use, as they say in their first request (KIP-511).

use std::collections::BTreeMap;

use bytes::Bytes;
use protocol::messages::api_versions::ApiVersionsRequest;
use protocol::{ApiKey, Message as _, decode_request_header};

/// Longest name and version of a library that is reported.
const LENGTH_MAX: usize = 64;
/// How many kinds of clients are distinguished: the names are whatever clients say.
const KINDS_MAX: usize = 100;
/// What all clients beyond are called.
const OTHERS: &str = "others";

/// A library: its name and its version.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(super) struct Software {
    pub(super) name: String,
    pub(super) version: String,
}

impl Software {
    /// That of who sends this request, if it says so.
    pub(super) fn of(request: &Bytes) -> Option<Self> {
        let (header, mut reader) = decode_request_header(request.clone()).ok()?;
        if header.api_key != ApiKey::ApiVersions.code() {
            return None;
        }
        let body = ApiVersionsRequest::decode(&mut reader, header.api_version).ok()?;
        Some(Self {
            name: plain(&body.client_software_name)?,
            version: plain(&body.client_software_version)?,
        })
    }
}

/// A word that Kafka accepts as the name of a library or as a version.
fn plain(word: &str) -> Option<String> {
    let fits = |letter: u8| letter.is_ascii_alphanumeric() || b"-.".contains(&letter);
    let is_plain = (1..=LENGTH_MAX).contains(&word.len()) && word.bytes().all(fits);
    is_plain.then(|| word.to_owned())
}

/// How many connections each kind of client has, by listener.
#[derive(Debug, Default)]
pub(super) struct Clients(BTreeMap<(Software, String), usize>);

impl Clients {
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
    fn words_that_kafka_rejects_are_not_reported() {
        assert_eq!(
            plain("apache-kafka-java"),
            Some("apache-kafka-java".to_owned())
        );
        assert_eq!(
            [plain(""), plain("a\"b"), plain(&"a".repeat(65))],
            [None, None, None]
        );
    }

    #[test]
    fn kinds_beyond_the_limit_are_counted_together() {
        let mut clients = Clients::default();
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
