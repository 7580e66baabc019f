//! Writes the audit log file, and reopens it after log rotation.

use std::fs::{self, File, OpenOptions};
use std::io::{self, Write};
use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf};

/// Appends to the file that is currently at a path, reopening it after rotation. Append mode also
/// handles a file that is truncated in place.
pub(super) struct AuditFile {
    path: PathBuf,
    /// The open file with its device and inode.
    open_file: Option<(File, (u64, u64))>,
}

impl AuditFile {
    pub(super) fn new(path: PathBuf) -> Self {
        Self {
            path,
            open_file: None,
        }
    }

    pub(super) fn path(&self) -> &Path {
        &self.path
    }

    /// Opens or creates the file.
    pub(super) fn open(&mut self) -> io::Result<()> {
        self.current_file().map(drop)
    }

    /// Appends a line. On error, any partially written data is removed, so the caller can retry.
    pub(super) fn append(&mut self, line: &[u8]) -> io::Result<()> {
        let file = self.current_file()?;
        let Err((written, error)) = write_counted(file, line) else {
            return Ok(());
        };
        if written > 0 {
            let length = file.metadata()?.len();
            file.set_len(length.saturating_sub(written))?;
        }
        Err(error)
    }

    /// Returns the file at the path, reopening it if it was renamed or removed.
    fn current_file(&mut self) -> io::Result<&mut File> {
        let identity = |metadata: fs::Metadata| (metadata.dev(), metadata.ino());
        let at_path = fs::metadata(&self.path).map(identity).ok();
        let open = match self.open_file.take() {
            Some(open) if at_path == Some(open.1) => open,
            _ => {
                let mut options = OpenOptions::new();
                let file = options.append(true).create(true).open(&self.path)?;
                let opened = identity(file.metadata()?);
                (file, opened)
            }
        };
        Ok(&mut self.open_file.insert(open).0)
    }
}

/// Like [`Write::write_all`], but an error comes with the number of bytes written before it.
fn write_counted(out: &mut impl Write, bytes: &[u8]) -> Result<(), (u64, io::Error)> {
    let mut written = 0;
    while written < bytes.len() {
        match out.write(&bytes[written..]) {
            Ok(0) => return Err((written as u64, io::ErrorKind::WriteZero.into())),
            Ok(count) => written += count,
            Err(error) if error.kind() == io::ErrorKind::Interrupted => {}
            Err(error) => return Err((written as u64, error)),
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn writes_continue_after_every_kind_of_log_rotation() {
        let dir = tempfile::tempdir().unwrap();
        let (path, old) = (dir.path().join("audit"), dir.path().join("audit.1"));
        let mut file = AuditFile::new(path.clone());
        let mut append = |line: &str| {
            file.append(line.as_bytes()).unwrap();
            assert_eq!(fs::read_to_string(&path).unwrap(), line);
        };
        append("first\n");
        fs::rename(&path, &old).unwrap();
        append("renamed\n");
        assert_eq!(fs::read_to_string(&old).unwrap(), "first\n");
        fs::rename(&path, &old).unwrap();
        File::create(&path).unwrap();
        append("renamed and created\n");
        fs::remove_file(&path).unwrap();
        append("removed\n");
        File::create(&path).unwrap();
        append("truncated\n");
    }

    #[test]
    fn partial_write_reports_its_length() {
        let mut space = [0; 4];
        let (written, _) = write_counted(&mut &mut space[..], b"too long\n").unwrap_err();
        assert_eq!(written, 4);
    }
}
