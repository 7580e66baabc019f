//! Reads the start offsets of share groups for the lag metrics.

use std::collections::BTreeMap;
use std::sync::Arc;

use group_core::GroupId;
use replicas::locked;
use replicas::runtime::context::Context;
use replicas::runtime::sync::Mutex;
use types::{Offset, TopicPartition};

use crate::api::parts::ResponseParts;
use crate::share::Shares;
use crate::share::calls::ReadSummary;

pub(crate) type StartOffsets = BTreeMap<TopicPartition, Offset>;

impl Shares {
    /// Reads the start offsets of all share groups that this broker coordinates. Those that cannot
    /// be read are left out.
    pub(crate) fn read_start_offsets(
        self: &Arc<Self>,
        cx: &mut Context<'_>,
        then: impl FnOnce(&mut Context<'_>, Vec<(GroupId, StartOffsets)>) + Send + 'static,
    ) {
        let mut groups = Vec::new();
        let _ = self
            .groups
            .read_all(|it| groups.extend(it.share_partitions()));
        if groups.is_empty() {
            return then(cx, Vec::new());
        }
        let parts = ResponseParts::new(
            groups
                .iter()
                .map(|(id, _)| (id.clone(), StartOffsets::new()))
                .collect(),
        );
        let then = Arc::new(Mutex::new(Some(then)));
        for (index, (id, partitions)) in groups.into_iter().enumerate() {
            let (parts, then) = (Arc::clone(&parts), Arc::clone(&then));
            let keys = partitions.iter().map(|key| (key, ())).collect();
            self.send_all::<ReadSummary>(
                cx,
                &id.as_str().into(),
                keys,
                move |shares, cx, summaries| {
                    let image = shares.shared.image.load_full();
                    let offsets =
                        summaries
                            .into_iter()
                            .filter_map(|((topic, partition), summary)| {
                                let topic = image.topics().by_id(topic)?.name.clone();
                                let start = summary.ok().map(|it| Offset(it.start_offset));
                                Some((
                                    TopicPartition { topic, partition },
                                    start.filter(|it| *it >= Offset::ZERO)?,
                                ))
                            });
                    let offsets = offsets.collect();
                    if let Some(all) = parts.complete(index, |it| it.1 = offsets) {
                        let then = locked(&then).take();
                        then.expect("the last part completes once")(cx, all);
                    }
                },
            );
        }
    }
}
