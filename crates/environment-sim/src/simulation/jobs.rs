//! Flushes and other jobs on disks, off the node's thread.

use std::io;
use std::sync::Arc;

use environment::{Event, File, Job, JobId};

use super::{Happening, Simulation};
use crate::SimFile;
use crate::disk::Flushing;
use crate::process::NodeId;

/// What a disk is busy with.
pub(crate) enum DiskWork {
    Flush(Vec<(Arc<dyn File>, Option<Flushing>)>),
    Job(Arc<dyn Job>),
}

impl Simulation {
    pub(super) fn begin_flush(&mut self, id: NodeId, job: JobId, files: Vec<Arc<dyn File>>) {
        let flushing = files
            .into_iter()
            .map(|file| {
                let begun = file.as_any().downcast_ref().map(SimFile::begin_flush);
                (file, begun)
            })
            .collect();
        self.begin_disk_work(id, job, DiskWork::Flush(flushing));
    }

    /// Completes an [`environment::Output::Defer`] at the current time, like a flush of no files.
    pub(super) fn defer(&mut self, id: NodeId, job: JobId) {
        let no_files = DiskWork::Flush(Vec::new());
        self.schedule(self.now, Happening::Ran(id, job, no_files));
    }

    pub(super) fn begin_disk_work(&mut self, id: NodeId, job: JobId, work: DiskWork) {
        let (least, most) = self.settings.flush;
        let slower = self.process(id.process).disk.delay().flush;
        let at = self.now + slower + self.random.between(least, most);
        self.schedule(at, Happening::Ran(id, job, work));
    }

    pub(super) fn end_disk_work(&mut self, id: NodeId, job: JobId, work: DiskWork) {
        if self.node(id).is_none() {
            // The machine may be up: whether a flush went on is as uncertain as the rest.
            return;
        }
        let result: io::Result<()> = match work {
            DiskWork::Flush(files) => files.into_iter().try_for_each(|(file, begun)| {
                match (file.as_any().downcast_ref::<SimFile>(), begun) {
                    (Some(file), Some(begun)) => file.end_flush(begun),
                    _ => file.sync_data(),
                }
            }),
            DiskWork::Job(job) => job.run(),
        };
        let name = self.name(id);
        let went = if result.is_ok() { "" } else { ", in vain" };
        self.trace
            .line(self.now, &format_args!("{name} flushed {}{went}", job.0));
        self.on(id, Event::Ran(job, result));
    }
}
