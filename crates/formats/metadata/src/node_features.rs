//! The feature ranges that each node has registered, and their text form in DescribeConfigs.
//!
//! Kafka's protocol shows a client only the ranges of the node that it is connected to. That is not
//! enough to tell which controller or stopped broker prevents an upgrade.

use std::collections::BTreeMap;
use std::fmt;
use std::sync::Arc;

use types::BrokerId;

use crate::{FeatureRange, Image};

/// Pseudo broker config key. If a client requests it, the response has one entry for each node.
pub const NODE_FEATURES_KEY: &str = "highwater.node.features";

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum NodeRole {
    Broker,
    Controller,
}

impl fmt::Display for NodeRole {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Broker => "broker",
            Self::Controller => "controller",
        })
    }
}

/// The feature levels that a node supports in one of its roles.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct NodeFeatures {
    pub role: NodeRole,
    pub id: BrokerId,
    pub supported: BTreeMap<Arc<str>, FeatureRange>,
}

impl NodeFeatures {
    /// Returns the supported levels of a feature. An unlisted feature is supported only at level 0.
    #[must_use]
    pub fn range(&self, feature: &str) -> FeatureRange {
        let range = self.supported.get(feature).copied();
        range.unwrap_or(FeatureRange { min: 0, max: 0 })
    }

    /// Formats the node as `ROLE ID FEATURE=MIN-MAX ...`.
    #[must_use]
    pub fn encode(&self) -> String {
        let ranges = self.supported.iter();
        let ranges = ranges.map(|(name, range)| format!(" {name}={}-{}", range.min, range.max));
        format!("{} {}{}", self.role, self.id, ranges.collect::<String>())
    }

    /// Parses the result of [`Self::encode`]. Returns `None` if the text is malformed.
    #[must_use]
    pub fn decode(text: &str) -> Option<Self> {
        let mut words = text.split(' ');
        let role = match words.next()? {
            "broker" => NodeRole::Broker,
            "controller" => NodeRole::Controller,
            _ => return None,
        };
        let id = BrokerId(words.next()?.parse().ok()?);
        let ranges = words.map(|word| {
            let (name, range) = word.rsplit_once('=')?;
            let (min, max) = range.split_once('-')?;
            let (min, max) = (min.parse().ok()?, max.parse().ok()?);
            Some((name.into(), FeatureRange { min, max }))
        });
        let supported = ranges.collect::<Option<_>>()?;
        Some(Self {
            role,
            id,
            supported,
        })
    }
}

impl Image {
    /// Returns the nodes that must support a feature level before it can be finalized, ordered by
    /// role and ID.
    ///
    /// Without a controller quorum, the controllers run inside the brokers, whose registrations
    /// cover them. Controller registrations are then ignored, because they can be outdated after a
    /// restart and remain after a broker is unregistered.
    #[must_use]
    pub fn node_features(&self, has_quorum: bool) -> Vec<NodeFeatures> {
        let brokers = self.brokers().values();
        let brokers = brokers.map(|node| (NodeRole::Broker, node.id, &node.features));
        let controllers = self.controllers().values();
        let controllers = controllers
            .filter(|_| has_quorum)
            .map(|node| (NodeRole::Controller, node.id, &node.features));
        let nodes = brokers.chain(controllers);
        let nodes = nodes.map(|(role, id, features)| NodeFeatures {
            role,
            id,
            supported: features.clone(),
        });
        nodes.collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn text_form_round_trips() {
        let text = "controller 3 group.version=0-1 metadata.version=7-33";
        let node = NodeFeatures::decode(text).expect("valid text");
        assert_eq!(node.range("group.version"), FeatureRange { min: 0, max: 1 });
        assert_eq!(node.range("share.version"), FeatureRange { min: 0, max: 0 });
        assert_eq!(node.encode(), text);
    }

    #[test]
    fn malformed_text_is_rejected() {
        for text in [
            "",
            "broker",
            "voter 1",
            "broker x",
            "broker 1 a=1",
            "broker 1 a",
        ] {
            assert_eq!(NodeFeatures::decode(text), None, "{text}");
        }
    }
}
