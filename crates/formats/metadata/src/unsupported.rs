//! Detects finalized feature levels that a node does not support, and suggests the command that
//! changes them.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::sync::Arc;

use crate::FeatureRange;
use crate::image::{Image, METADATA_VERSION};

#[derive(Clone, PartialEq, Eq, Debug)]
struct FeatureMismatch {
    feature: Arc<str>,
    finalized: i16,
    supported: FeatureRange,
}

/// A non-empty list of finalized feature levels that prevent a node from joining the cluster.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct UnsupportedLevels(Vec<FeatureMismatch>);

impl UnsupportedLevels {
    /// Compares the cluster's finalized levels with the ranges that a node supports. A feature that
    /// the node does not list is supported only when disabled.
    #[must_use]
    pub fn find(image: &Image, node: &BTreeMap<Arc<str>, FeatureRange>) -> Option<Self> {
        let finalized = image.features();
        let features: BTreeSet<_> = finalized.keys().chain(node.keys()).collect();
        let levels = features.into_iter().filter_map(|feature| {
            let is_metadata = &**feature == METADATA_VERSION;
            let default_level = i16::from(is_metadata);
            let supported = node.get(feature).copied().unwrap_or(FeatureRange {
                min: default_level,
                max: default_level,
            });
            let level = FeatureMismatch {
                feature: Arc::clone(feature),
                finalized: image.feature_level(feature),
                supported,
            };
            let is_compared = !is_metadata || finalized.contains_key(feature);
            (is_compared && !supported.contains(level.finalized)).then_some(level)
        });
        let levels: Vec<_> = levels.collect();
        (!levels.is_empty()).then_some(Self(levels))
    }
}

impl fmt::Display for UnsupportedLevels {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (mut levels, mut lower, mut raise) = (Vec::new(), String::new(), String::new());
        let mut newer = None;
        for level in &self.0 {
            let (feature, FeatureRange { min, max }) = (&level.feature, level.supported);
            levels.push(format!("{feature}={}", level.finalized));
            if level.finalized < min {
                raise.push_str(&format!(" {feature}={min}"));
            } else if &**feature == METADATA_VERSION {
                newer = Some((min, max));
            } else {
                lower.push_str(&format!(" {feature}={max}"));
            }
        }
        let levels = levels.join(", ");
        write!(
            f,
            "the cluster uses {levels}, which this broker does not support."
        )?;
        for (direction, features) in [("downgrade", lower), ("upgrade", raise)] {
            if !features.is_empty() {
                write!(
                    f,
                    " Run `highwater cluster features {direction}{features}`."
                )?;
            }
        }
        if let Some((min, max)) = newer {
            write!(
                f,
                " It supports {METADATA_VERSION} {min} to {max}: use a newer release for this \
                 broker."
            )?;
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use types::{ControllerEpoch, Offset};

    use super::*;
    use crate::records::FeatureLevelRecord;
    use crate::replay;

    fn mismatch_message(finalized: &[(&str, i16)], node: &[(&str, i16, i16)]) -> Option<String> {
        let records = finalized.iter().map(|&(name, feature_level)| {
            let name = name.into();
            FeatureLevelRecord {
                name,
                feature_level,
            }
            .into()
        });
        let records: Vec<_> = records.collect();
        let (image, _) =
            replay(&Image::empty(), Offset(0), ControllerEpoch(1), &records).expect("levels");
        let node = node
            .iter()
            .map(|&(name, min, max)| (name.into(), FeatureRange { min, max }));
        UnsupportedLevels::find(&image, &node.collect()).map(|levels| levels.to_string())
    }

    #[test]
    fn error_suggests_one_command_for_all_unsupported_features() {
        let cluster = [
            (METADATA_VERSION, 33),
            ("group.version", 1),
            ("share.version", 2),
        ];
        let node = (METADATA_VERSION, 7, 33);
        assert_eq!(
            mismatch_message(&cluster, &[node, ("group.version", 0, 0)]).as_deref(),
            Some(
                "the cluster uses group.version=1, share.version=2, which this broker does not \
                 support. Run `highwater cluster features downgrade group.version=0 \
                 share.version=0`."
            )
        );
        let supports = [node, ("group.version", 0, 1), ("share.version", 0, 2)];
        assert_eq!(mismatch_message(&cluster, &supports), None);
        let needs = [node, ("group.version", 2, 2), ("share.version", 0, 2)];
        let raise = mismatch_message(&cluster, &needs).expect("a level that is too low");
        assert!(raise.contains("upgrade group.version=2"), "{raise}");
    }

    #[test]
    fn newer_metadata_version_requires_newer_broker() {
        let cluster = [(METADATA_VERSION, 33)];
        let text = mismatch_message(&cluster, &[(METADATA_VERSION, 7, 30)]).expect("30 is too low");
        assert!(
            text.contains("metadata.version 7 to 30: use a newer release"),
            "{text}"
        );
        assert!(!text.contains("Run"), "{text}");
        assert!(
            mismatch_message(&cluster, &[]).is_some(),
            "without any feature"
        );
        assert_eq!(mismatch_message(&[], &[(METADATA_VERSION, 7, 30)]), None);
    }
}
