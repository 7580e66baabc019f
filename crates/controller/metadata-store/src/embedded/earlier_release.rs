//! Opens a metadata directory that was last used by a release without dynamic quorums.
//!
//! Those releases kept the voter records of Kafka and of its format tool, but ignored directory
//! IDs, and preferred `controller.quorum.voters`. The records may therefore be outdated. Following
//! them as they are could lose the majority or split the quorum.

use quorum_core::{LogView as _, ReplicaKey};

use super::EmbeddedSettings;
use super::log::MetadataLog;
use super::state::VoterOverrides;

/// Returns the overrides under which the node remains the voter that it was.
pub(super) fn derive_overrides(settings: &EmbeddedSettings, log: &MetadataLog) -> VoterOverrides {
    let Some((_, recorded)) = log.voter_sets().last() else {
        return VoterOverrides::default();
    };
    // A single voter with bootstrap servers is only the default for a directory without records.
    let is_configured = settings.voters.len() > 1
        || settings.voters.len() == 1 && settings.bootstrap_servers.is_empty();
    if is_configured && !recorded.ids().eq(settings.voters.keys().copied()) {
        tracing::warn!(
            "the voters in the metadata log differ from controller.quorum.voters, which the \
             previous release used: the quorum remains static"
        );
        return VoterOverrides {
            ignores_voters_before: Some(log.end().offset),
            ..VoterOverrides::default()
        };
    }
    let is_other_disk = |it: &ReplicaKey| it.directory != settings.directory_id;
    VoterOverrides {
        directory_id: (recorded.get(settings.node).filter(is_other_disk)).map(|it| it.directory),
        ..VoterOverrides::default()
    }
}
