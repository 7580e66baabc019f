//! The offsets of a log's placeholders and their markers, by which replicas compare what they skip.
//!
//! A replica that returns with the lost records ends after the placeholders, so it never fetches
//! them. The file is only a hint: each of its offsets is checked when the log is opened.

use std::ops::ControlFlow;

use types::Offset;

use super::skipped_offsets;
use crate::error::{LogError, allow_shortage};
use crate::log::PartitionLog;
use crate::names::PLACEHOLDERS_FILE;

impl PartitionLog {
    /// Returns the offsets of the known placeholders, in ascending order.
    #[must_use]
    pub fn placeholders(&self) -> &[Offset] {
        &self.placeholders
    }

    /// Lists the placeholders at `offsets`, ignoring offsets outside the log (blocking). Returns
    /// `false` if any other batch is there instead.
    pub fn confirm_placeholders(
        &mut self,
        offsets: impl IntoIterator<Item = Offset>,
    ) -> Result<bool, LogError> {
        let count = self.placeholders.len();
        let are_confirmed = self.add_placeholders(offsets)?;
        if self.placeholders.len() > count {
            self.save_placeholders(&[])?;
        }
        Ok(are_confirmed)
    }

    /// Writes the list, including offsets that are about to get placeholders (blocking).
    pub(super) fn save_placeholders(&self, pending: &[Offset]) -> Result<(), LogError> {
        let lines = self
            .placeholders
            .iter()
            .chain(pending)
            .map(|it| format!("{it}\n"));
        let text = String::from_iter(lines);
        allow_shortage(
            self.files
                .write_atomically(PLACEHOLDERS_FILE, text.as_bytes()),
        )
        .map(drop)
    }

    pub(crate) fn load_placeholders(&mut self) -> Result<(), LogError> {
        let content = self.read_list(PLACEHOLDERS_FILE)?;
        let text = String::from_utf8_lossy(&content);
        let offsets = text.lines().filter_map(|it| it.parse().ok().map(Offset));
        self.add_placeholders(offsets).map(drop)
    }

    pub(super) fn add_placeholders(
        &mut self,
        offsets: impl IntoIterator<Item = Offset>,
    ) -> Result<bool, LogError> {
        let (in_log, mut are_confirmed) = (self.log_start..self.log_end, true);
        for offset in offsets.into_iter().filter(|it| in_log.contains(it)) {
            let Err(index) = self.placeholders.binary_search(&offset) else {
                continue;
            };
            match self.is_skipped_at(offset) {
                Ok(true) => self.placeholders.insert(index, offset),
                Ok(false) => are_confirmed = false,
                // A repair will replace these offsets.
                Err(LogError::Corrupt { .. }) => {}
                Err(error) => return Err(error),
            }
        }
        Ok(are_confirmed)
    }

    fn is_skipped_at(&mut self, offset: Offset) -> Result<bool, LogError> {
        if (self.header_at(offset)?).is_none_or(|it| it.base_offset != offset) {
            return Ok(false);
        }
        let mut is_skipped = false;
        self.for_each_header(offset, offset.next(), |batch, header| {
            is_skipped |= header.base_offset == offset && skipped_offsets(&batch()?).is_some();
            Ok(ControlFlow::Continue(()))
        })?;
        Ok(is_skipped)
    }
}
