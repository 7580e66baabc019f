//! Validation of ApiVersions requests, shared by all servers.

use crate::messages::api_versions::ApiVersionsRequest;

impl ApiVersionsRequest {
    /// Returns whether the client's software name and version are valid (KIP-511), and the cluster
    /// ID and node ID are either both set or both unset (KIP-1242).
    #[must_use]
    pub fn is_valid(&self, version: i16) -> bool {
        let names = [&self.client_software_name, &self.client_software_version];
        let has_names = version < 3 || names.into_iter().all(|name| is_valid_software_name(name));
        let has_both_or_none =
            version < 5 || self.cluster_id.is_some() == (self.node_id != Self::default().node_id);
        has_names && has_both_or_none
    }
}

/// Returns whether `text` consists of letters, digits, dots and dashes, and starts and ends with a
/// letter or digit.
fn is_valid_software_name(text: &str) -> bool {
    let is_valid_edge = |c: Option<char>| c.is_some_and(|c| c.is_ascii_alphanumeric());
    let is_valid_char = |c: char| c.is_ascii_alphanumeric() || c == '.' || c == '-';
    is_valid_edge(text.chars().next())
        && is_valid_edge(text.chars().last())
        && text.chars().all(is_valid_char)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn invalid_software_name_or_ids_are_rejected() {
        let request = |name: &str, cluster: Option<&str>, node_id| ApiVersionsRequest {
            client_software_name: name.into(),
            client_software_version: "4.4.0".into(),
            cluster_id: cluster.map(Into::into),
            node_id,
        };
        for (name, cluster, node_id, valid_from_3, valid_from_5) in [
            ("apache-kafka-java", None, -1, true, true),
            ("apache-kafka-java", Some("a"), 1, true, true),
            ("apache-kafka-java", Some("a"), -1, true, false),
            ("apache-kafka-java", None, 1, true, false),
            ("-java", None, -1, false, false),
            ("", None, -1, false, false),
        ] {
            let request = request(name, cluster, node_id);
            assert!(request.is_valid(2), "{request:?}");
            assert_eq!(request.is_valid(4), valid_from_3, "{request:?}");
            assert_eq!(request.is_valid(5), valid_from_5, "{request:?}");
        }
    }
}
