//! Distinguishes two versions of a compacted segment that have the same size.
//!
//! A cleaning that removes records keeps the size only if it adds those of later segments, so the
//! versions end with different batches. The segment list therefore names the last batch.

use types::Offset;

use crate::log::PartitionLog;
use crate::names::FileKind;

const LINE_PREFIX: &str = "last ";

#[derive(Clone, Copy, Debug)]
pub(crate) struct LastBatch {
    pub(crate) position: u64,
    pub(crate) base_offset: Offset,
}

/// Parses a line of the segment list. Also returns the segment's base offset.
fn parse_line(line: &str) -> Option<(Offset, LastBatch)> {
    let mut fields = line.strip_prefix(LINE_PREFIX)?.split(' ');
    let segment = Offset(fields.next()?.parse().ok()?);
    let (position, base_offset) = (
        fields.next()?.parse().ok()?,
        Offset(fields.next()?.parse().ok()?),
    );
    Some((
        segment,
        LastBatch {
            position,
            base_offset,
        },
    ))
}

impl PartitionLog {
    /// Returns the lines of the segment list that name the last batches.
    pub(crate) fn last_batch_lines(&self) -> impl Iterator<Item = String> {
        let end = self.cleaned_end().min(self.active_segment_base());
        self.segments
            .iter()
            .take_while(move |it| it.base < end)
            .filter_map(|it| {
                let LastBatch {
                    position,
                    base_offset,
                } = it.last_batch?;
                Some(format!(
                    "{LINE_PREFIX}{} {position} {base_offset}\n",
                    it.base
                ))
            })
    }

    /// Compares the segments that have their `listed_size` with a segment `list`, and returns those
    /// that lack their last batch. A file that cannot be read is left to recovery and the scrub.
    pub(crate) fn load_last_batches(
        &mut self,
        list: &str,
        listed_size: impl Fn(Offset) -> Option<u64>,
    ) -> Vec<Offset> {
        let mut replaced = Vec::new();
        for (base, batch) in list.lines().filter_map(parse_line) {
            let Some((index, _)) = self
                .segment_at(base)
                .filter(|(_, it)| listed_size(base) == Some(it.size))
            else {
                continue;
            };
            match self.read_base_offset(base, batch.position) {
                Some(found) if found != batch.base_offset => replaced.push(base),
                _ => self.segments[index].last_batch = Some(batch),
            }
        }
        replaced
    }

    fn read_base_offset(&self, segment: Offset, position: u64) -> Option<Offset> {
        let (file, mut bytes) = (self.files.open(segment, FileKind::Log).ok()?, [0; 8]);
        self.files.release(segment, FileKind::Log);
        file.read_exact_at(&mut bytes, position).ok()?;
        Some(Offset(i64::from_be_bytes(bytes)))
    }
}
