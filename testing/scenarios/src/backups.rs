//! The operator's steps in backing up and restoring the metadata.

use node::RestoredMetadata;
use std::collections::BTreeMap;

use bytes::Bytes;
use environment::Write;

use crate::Fixture;

impl Fixture {
    /// Runs `cluster declare-restore` on a stopped broker.
    pub fn declare_restore(&self, member: usize) {
        self.declare(member, "/data", RestoredMetadata::SameOrigin);
    }

    /// Like [`Self::declare_restore`], with `--new-metadata`.
    pub fn declare_new_metadata(&self, member: usize) {
        self.declare(member, "/data", RestoredMetadata::AnyOrigin);
    }

    /// Runs `cluster declare-restore` on a stopped broker with this log directory.
    pub fn declare(&self, member: usize, directory: &str, metadata: RestoredMetadata) {
        let (directories, now) = ([directory.into()], self.cluster.simulation.wall());
        node::declare_restore(&self.disk(member), &directories, metadata, now)
            .expect("a stopped broker");
    }

    /// Returns the persistent znodes.
    pub fn back_up_zookeeper(&mut self) -> BTreeMap<String, Bytes> {
        self.cluster.simulation.with_zookeeper(|zookeeper, _| {
            let znodes = zookeeper.paths().into_iter().filter_map(|path| {
                let (data, stat) = zookeeper.get(&path)?;
                (stat.ephemeral_owner == 0).then_some((path, data))
            });
            znodes.collect()
        })
    }

    /// Copies the znodes of a stopped cluster to a new ensemble.
    pub fn copy_to_new_ensemble(&mut self) {
        let backup = self.back_up_zookeeper();
        self.cluster
            .simulation
            .with_zookeeper(|it, _| it.reinstall());
        self.restore_zookeeper(&backup);
    }

    /// Puts the content of the znodes back, but not their versions. As in a snapshot, no znode
    /// has a higher zxid than `/highwater`.
    pub fn restore_zookeeper(&mut self, backup: &BTreeMap<String, Bytes>) {
        let existing = self.back_up_zookeeper();
        let missing = (backup.clone().into_iter()).filter(|it| !existing.contains_key(&it.0));
        let mut writes = Vec::from_iter(missing.map(|(path, data)| Write::Create {
            path,
            data,
            ephemeral: false,
        }));
        for (path, current) in existing.into_iter().rev() {
            let version = None;
            match backup.get(&path).cloned() {
                Some(data) if data == current && path != "/highwater" => {}
                Some(data) => writes.push(Write::Set {
                    path,
                    data,
                    version,
                }),
                None => writes.push(Write::Delete { path, version }),
            }
        }
        self.write_znodes(&writes);
    }
}
