//! Computes the hash by which brokers compare their dynamic settings.

use std::sync::{Arc, Weak};

use metadata::{AGREED_RETENTION_KEY, ConfigResourceType, Image, UNACCEPTED_ROLLBACK};
use twox_hash::XxHash3_64;

use crate::locked;
use crate::runtime::sync::Mutex;

/// The digest of the latest image for which one was requested. A leaf lock.
#[derive(Debug, Default)]
pub struct SettingsDigest(Mutex<(Weak<Image>, u64)>);

impl SettingsDigest {
    /// Returns the hash of the settings in `image` that can affect retention or compaction.
    pub fn of(&self, image: &Arc<Image>) -> u64 {
        let (cached, digest) = locked(&self.0).clone();
        if cached.as_ptr() == Arc::as_ptr(image) {
            return digest;
        }
        let digest = compute(image);
        *locked(&self.0) = (Arc::downgrade(image), digest);
        digest
    }
}

fn compute(image: &Image) -> u64 {
    let hash = |seed, text: &str| XxHash3_64::oneshot_with_seed(seed, text.as_bytes());
    let mut digest = 0;
    for (resource, config) in image.configs().iter() {
        let resource_type = u64::from(resource.resource_type.0.cast_unsigned());
        for (key, value) in config
            .iter()
            .filter(|(key, _)| is_relevant(resource.resource_type, key))
        {
            digest = [&resource.name, key, value]
                .into_iter()
                .fold(digest ^ resource_type, |seed, text| hash(seed, text));
        }
    }
    digest
}

/// Excludes secrets, which a hash would let its reader guess, and the state of the controllers.
fn is_relevant(resource_type: ConfigResourceType, key: &str) -> bool {
    resource_type == ConfigResourceType::TOPIC
        || key.starts_with("log.")
        || [AGREED_RETENTION_KEY, UNACCEPTED_ROLLBACK].contains(&key)
}
