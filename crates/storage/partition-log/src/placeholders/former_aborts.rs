//! Keeps the entries of the transaction indexes that are rebuilt or removed while a compacted log
//! is corrupt. They may be the only evidence of the markers in the corrupt range.

use std::collections::BTreeSet;

use log_state::AbortedTransaction;
use types::Offset;

use crate::error::{LogError, allow_shortage};
use crate::log::PartitionLog;
use crate::names::{FORMER_ABORTS_FILE, FileKind, file_name};

impl PartitionLog {
    /// Remembers a transaction index that is about to be removed, until
    /// [`Self::save_former_aborts`].
    pub(crate) fn note_former_aborts(&mut self, base: Offset) -> Result<(), LogError> {
        if self.config.compacted {
            let content = self.read_list(&file_name(base, FileKind::TransactionIndex))?;
            self.former_aborts.extend(decode(&content));
        }
        Ok(())
    }

    /// Adds the remembered entries to the file if the log is corrupt, and forgets them (blocking).
    pub(crate) fn save_former_aborts(&mut self) -> Result<(), LogError> {
        let noted = std::mem::take(&mut self.former_aborts);
        if noted.is_empty() || self.corrupt_ranges.is_empty() {
            return Ok(());
        }
        let all = self.read_former_aborts()?.into_iter().chain(noted);
        let entries = Vec::from_iter(BTreeSet::from_iter(all.map(|it| it.encode())));
        allow_shortage((self.files).write_atomically(FORMER_ABORTS_FILE, entries.as_flattened()))
            .map(drop)
    }

    pub(super) fn read_former_aborts(&self) -> Result<Vec<AbortedTransaction>, LogError> {
        Ok(decode(&self.read_list(FORMER_ABORTS_FILE)?).collect())
    }
}

/// Skips invalid entries.
fn decode(content: &[u8]) -> impl Iterator<Item = AbortedTransaction> {
    (content.as_chunks().0.iter()).filter_map(|it| AbortedTransaction::decode(it).ok())
}
