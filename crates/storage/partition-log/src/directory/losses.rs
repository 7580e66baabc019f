//! The `.highwater-losses` file, which tells operators about records that replicas lost, one line
//! per incident.

use std::path::PathBuf;

use environment::OpenMode;

use super::{DirectoryHandle, read_if_present};
use crate::error::{IoContext, LogError};

const LOSSES_FILE: &str = ".highwater-losses";
/// Size limit in bytes. When it is exceeded, the oldest lines are dropped.
const BYTES_MAX: usize = 256 << 10;

impl DirectoryHandle {
    fn losses_path(&self) -> PathBuf {
        self.path().join(LOSSES_FILE)
    }

    /// Returns the recorded losses, oldest first.
    pub fn read_loss_reports(&self) -> Result<Vec<String>, LogError> {
        let content = read_if_present(self.disk(), &self.losses_path())?;
        let text = String::from_utf8_lossy(content.as_deref().unwrap_or_default()).into_owned();
        Ok(text.lines().map(str::to_owned).collect())
    }

    /// Appends a line and flushes the file (blocking).
    pub fn append_loss_report(&self, line: &str) -> Result<(), LogError> {
        debug_assert!(!line.contains('\n'), "a loss must fit on one line");
        let writer = &self.environment.loss_file_lock;
        let _writer = writer.lock();
        let path = self.losses_path();
        let mut lines = self.read_loss_reports()?;
        let mut bytes: usize = lines.iter().map(|line| line.len() + 1).sum();
        if bytes + line.len() > BYTES_MAX {
            while bytes > BYTES_MAX / 2 && !lines.is_empty() {
                bytes -= lines.remove(0).len() + 1;
            }
            let kept: String = lines.iter().map(|line| format!("{line}\n")).collect();
            self.disk()
                .write_atomically(&path, kept.as_bytes())
                .context(|| format!("writing {}", path.display()))?;
        }
        let append = || {
            let file = self.disk().open(&path, OpenMode::Create)?;
            file.write_all_at(&[line.as_bytes(), b"\n"], file.len()?)?;
            file.sync_data()?;
            self.disk().sync_dir(self.path())
        };
        append().context(|| format!("writing {}", path.display()))
    }
}
