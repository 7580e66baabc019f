//! Makes the files of a stopped broker look as if Kafka had written them.

use std::path::{Path, PathBuf};

use environment::Disk;

use crate::Fixture;

impl Fixture {
    /// Removes Highwater's own files from the first partition of `topic`, and all files of the
    /// segments with the base offsets `lost`. Does nothing if the broker has no replica.
    pub fn leave_log_to_kafka(&self, member: usize, topic: &str, lost: &[i64]) {
        self.leave_directory_to_kafka(member, &format!("/data/{topic}-0"), lost);
    }

    /// Like [`Self::leave_log_to_kafka`], for the log in `directory`.
    pub fn leave_directory_to_kafka(&self, member: usize, directory: &str, lost: &[i64]) {
        let lost = lost.iter().chain(&[i64::MAX]);
        let prefixes = Vec::from_iter(lost.map(|base| format!("{base:020}.")));
        self.remove_files(member, directory, |name| {
            name.starts_with("owner.")
                || name.ends_with(".deleted")
                || prefixes.iter().any(|it| name.starts_with(it))
        });
    }

    /// Like [`Self::leave_log_to_kafka`], but replaces the segments below `end` with one that has
    /// only those at `kept`. A follower of Kafka copies a gap in this way.
    pub fn leave_gap_inside_segment(&self, member: usize, topic: &str, kept: &[i64], end: i64) {
        let disk = self.disk(member);
        let path = |base: i64| PathBuf::from(format!("/data/{topic}-0/{base:020}.log"));
        let read = |base: &i64| disk.read(&path(*base)).expect("the segment exists");
        let content = Vec::from_iter(kept.iter().flat_map(read));
        self.leave_log_to_kafka(member, topic, &Vec::from_iter(0..end));
        let written = disk.write_atomically(&path(0), &content);
        written.expect("the directory exists");
    }

    /// Checkpoints `offset` as the high watermark and the recovery point of the first partition.
    pub fn checkpoint_log_end(&self, member: usize, topic: &str, offset: i64) {
        let content = format!("0\n1\n{topic} 0 {offset}\n");
        for name in ["replication", "recovery-point"] {
            let path = PathBuf::from(format!("/data/{name}-offset-checkpoint"));
            let written = self
                .disk(member)
                .write_atomically(&path, content.as_bytes());
            written.expect("the write succeeds");
        }
    }

    /// Leaves the log directory as a crash of Kafka does before its first flush.
    pub fn imitate_crash_of_kafka(&self, member: usize) {
        self.remove_files(member, "/data", |name| {
            name.starts_with(".highwater") || name == ".kafka_cleanshutdown"
        });
        let checkpoint = Path::new("/data/recovery-point-offset-checkpoint");
        let written = self.disk(member).write_atomically(checkpoint, b"0\n0\n");
        written.expect("the write succeeds");
    }

    fn remove_files(&self, member: usize, directory: &str, is_removed: impl Fn(&str) -> bool) {
        let (disk, directory) = (self.disk(member), Path::new(directory));
        let Ok(entries) = disk.list(directory) else {
            return;
        };
        for entry in entries.iter().filter(|it| is_removed(&it.name)) {
            let removed = disk.remove_file(&directory.join(&entry.name));
            removed.expect("the file exists");
        }
        disk.sync_dir(directory).expect("the flush succeeds");
    }
}
