//! Computes the hash by which brokers compare their dynamic settings.

use std::sync::{Arc, Weak};

use metadata::Image;
use twox_hash::XxHash3_64;

use crate::locked;
use crate::runtime::sync::Mutex;

/// The digest of the latest image for which one was requested. A leaf lock.
#[derive(Debug, Default)]
pub struct SettingsDigest(Mutex<(Weak<Image>, u64)>);

impl SettingsDigest {
    /// Returns the hash of all dynamic settings in `image`.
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
        for (key, value) in config.iter() {
            digest = [&resource.name, key, value]
                .into_iter()
                .fold(digest ^ resource_type, |seed, text| hash(seed, text));
        }
    }
    digest
}
