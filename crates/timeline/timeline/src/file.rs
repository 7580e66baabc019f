//! The `.highwater-timeline` file. Kafka and earlier releases ignore it.

use std::io;
use std::path::Path;
use std::sync::Arc;

use environment::{Disk, OpenMode};
use timeline_core::{JOURNAL_BYTES_MAX, Line};

const FILE_NAME: &str = ".highwater-timeline";
/// Size at which the file is rewritten without the evicted events.
const REWRITE_BYTES: u64 = JOURNAL_BYTES_MAX as u64 * 3 / 2;
/// Maximum number of bytes loaded from the end of a file.
const READ_BYTES_MAX: u64 = REWRITE_BYTES * 2;

pub(crate) struct JournalFile {
    disk: Arc<dyn Disk>,
    /// The length after the last append by this process.
    len: Option<u64>,
    is_name_durable: bool,
}

impl JournalFile {
    pub(crate) fn new(disk: Arc<dyn Disk>) -> Self {
        Self {
            disk,
            len: None,
            is_name_durable: false,
        }
    }

    /// Returns the intact lines. An unreadable file does not prevent the node from starting.
    pub(crate) fn read(&self, directory: &Path) -> Vec<Line> {
        let path = directory.join(FILE_NAME);
        match self.read_end(&path) {
            Ok(content) => Line::decode_file(&content).collect(),
            Err(error) if error.kind() == io::ErrorKind::NotFound => Vec::new(),
            Err(error) => {
                tracing::warn!(path = %path.display(), %error,
                    "cannot read the timeline file: fetching its events from other nodes");
                Vec::new()
            }
        }
    }

    fn read_end(&self, path: &Path) -> io::Result<Vec<u8>> {
        let file = self.disk.open(path, OpenMode::Read)?;
        let len = file.len()?;
        let position = len.saturating_sub(READ_BYTES_MAX);
        let mut content = vec![0; usize::try_from(len - position).map_err(io::Error::other)?];
        file.read_exact_at(&mut content, position)?;
        Ok(content)
    }

    pub(crate) fn is_full(&self) -> bool {
        self.len >= Some(REWRITE_BYTES)
    }

    pub(crate) fn append(
        &mut self,
        directory: &Path,
        lines: &[Line],
        should_flush: bool,
    ) -> io::Result<()> {
        let file = self
            .disk
            .open(&directory.join(FILE_NAME), OpenMode::Create)?;
        let (position, mut content) = (file.len()?, Line::encode_file(lines));
        if position > 0 && self.len.is_none() {
            // A crash may have left an incomplete line.
            content.insert(0, '\n');
        }
        if !content.is_empty() {
            file.write_all_at(&[content.as_bytes()], position)?;
        }
        self.len = Some(position + content.len() as u64);
        if should_flush {
            file.sync_data()?;
            if !std::mem::replace(&mut self.is_name_durable, true) {
                self.disk.sync_dir(directory)?;
            }
        }
        Ok(())
    }

    pub(crate) fn replace(&mut self, directory: &Path, lines: &[Line]) -> io::Result<()> {
        let (path, content) = (directory.join(FILE_NAME), Line::encode_file(lines));
        self.len = None;
        let result = self.disk.write_atomically(&path, content.as_bytes());
        if result.is_err() {
            // Release the space on a full volume. The write error is the one to report.
            let _ = self.disk.remove_file(&path.with_extension("tmp"));
        }
        result
    }
}
