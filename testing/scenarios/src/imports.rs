//! Makes the files of a stopped broker look as if Kafka had written them.

use std::path::Path;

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
