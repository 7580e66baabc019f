//! The faults that a test can inject. They are recorded in the trace.

use std::num::NonZeroU32;
use std::path::Path;
use std::time::Duration;

use super::Simulation;
use crate::process::LinkId;
use crate::{
    DiskCopy, DiskCorruption, DiskDelay, DiskFault, NameServer, NetworkSettings, ProcessId,
};

impl Simulation {
    pub fn set_network(&mut self, network: NetworkSettings) {
        self.settings.network = network;
    }

    /// Pauses a process as SIGSTOP does. It handles no events, but its connections stay open.
    pub fn pause(&mut self, id: ProcessId, duration: Duration) {
        let until = self.now + duration;
        let process = self.process_mut(id);
        process.busy_until = process.busy_until.max(until);
        self.partition_from_zookeeper(id, until);
        self.trace.add_line(
            self.now,
            &format_args!("{} pauses for {duration:?}", self.processes[id.0].name),
        );
    }

    /// Resumes a paused process as SIGCONT does.
    pub fn resume_paused(&mut self, id: ProcessId) {
        let now = self.now;
        let process = self.process_mut(id);
        process.busy_until = now;
        let has_queued_events = !process.queued_events.is_empty();
        self.trace
            .add_line(now, &format_args!("{} goes on", self.processes[id.0].name));
        if has_queued_events {
            self.schedule(now, super::SimEvent::Resume(id));
        }
    }

    /// Makes a process take `slowness` to handle each event.
    pub fn set_slowness(&mut self, id: ProcessId, slowness: Duration) {
        self.process_mut(id).slowness = slowness;
        self.trace.add_line(
            self.now,
            &format_args!(
                "{} takes {slowness:?} over everything",
                self.processes[id.0].name
            ),
        );
    }

    /// Partitions the network in one direction. Data sent from `from` to `to` is held until the
    /// partition heals.
    pub fn partition_one_way(&mut self, from: ProcessId, to: ProcessId) {
        self.trace
            .add_line(self.now, &format_args!("cut {from} -> {to}"));
        self.route_faults.partition(from, to);
    }

    /// Drops all traffic on the connections that `client` opens to `server`, as a firewall rule
    /// does, until [`Self::heal`]. Connections that `server` opens to `client` still work.
    pub fn block_connections(&mut self, client: ProcessId, server: ProcessId) {
        self.trace
            .add_line(self.now, &format_args!("block {client} => {server}"));
        self.route_faults.block(client, server);
    }

    /// Limits the bandwidth from one process to another until [`Self::heal`]. Their connections
    /// share it.
    pub fn limit_bandwidth(
        &mut self,
        from: ProcessId,
        to: ProcessId,
        bytes_per_second: NonZeroU32,
    ) {
        self.trace.add_line(
            self.now,
            &format_args!("limit {from} -> {to} to {bytes_per_second} B/s"),
        );
        self.route_faults
            .limit_bandwidth(from, to, bytes_per_second);
    }

    /// Drops large messages to a process until [`Self::heal`], as an MTU black hole does. A
    /// connection that drops a message delivers nothing more in that direction.
    pub fn drop_large_messages(&mut self, to: ProcessId, bytes_max: usize) {
        self.trace.add_line(
            self.now,
            &format_args!("{to} receives at most {bytes_max} bytes at once"),
        );
        self.route_faults.limit_size(to, bytes_max);
    }

    /// Makes the open connections between a process and all other processes drop their data
    /// permanently, as when a router loses its state. New connections work.
    pub fn silence_connections(&mut self, id: ProcessId) {
        self.trace
            .add_line(self.now, &format_args!("connections of {id} go silent"));
        for link in self.links.values_mut() {
            if (link.client.process == id) != (link.server.process == id) {
                link.to_server.is_silent = true;
                link.to_client.is_silent = true;
            }
        }
    }

    /// Sets how the name server of a process responds to lookups that start from now on.
    pub fn set_name_server(&mut self, id: ProcessId, server: NameServer) {
        self.trace
            .add_line(self.now, &format_args!("{id} uses {server:?}"));
        self.names.set_server(id, server);
    }

    /// Heals a one-way partition and delivers the held data.
    pub fn heal_one_way(&mut self, from: ProcessId, to: ProcessId) {
        self.trace
            .add_line(self.now, &format_args!("heal {from} -> {to}"));
        self.route_faults.heal_one_way(from, to);
        self.release_held_packets();
    }

    /// Removes all partitions, blocks and limits, and delivers the held data.
    pub fn heal(&mut self) {
        self.trace.add_line(self.now, &format_args!("heal"));
        self.expedite_limited_routes();
        self.route_faults.heal();
        self.release_held_packets();
    }

    /// Resets all connections between two processes.
    pub fn break_links(&mut self, one: ProcessId, other: ProcessId) {
        self.trace
            .add_line(self.now, &format_args!("reset {one} - {other}"));
        let between = |link: &crate::process::Link| {
            let ends = (link.client.process, link.server.process);
            ends == (one, other) || ends == (other, one)
        };
        let links: Vec<LinkId> = self
            .links
            .iter()
            .filter(|(_, link)| between(link))
            .map(|(id, _)| *id)
            .collect();
        for link in links {
            self.break_link(link);
        }
        self.poll_ready_connections();
    }

    pub fn set_wall_error_ms(&mut self, id: ProcessId, error_ms: i64) {
        self.process(id).clock.set_wall_error_ms(error_ms);
        self.trace.add_line(
            self.now,
            &format_args!("wall clock of {id} is off by {error_ms} ms"),
        );
    }

    /// Sets the clock drift of a process in parts per million.
    pub fn set_drift(&mut self, id: ProcessId, per_million: i64) {
        self.process(id).clock.set_drift(per_million);
        self.trace.add_line(
            self.now,
            &format_args!("clocks of {id} gain {per_million} in a million"),
        );
    }

    /// Makes the next matching operations fail on a process's disk.
    pub fn inject(&mut self, id: ProcessId, fault: DiskFault) {
        self.trace.add_line(
            self.now,
            &format_args!(
                "disk of {id}: {} x {:?} of {:?} fails, {:?}",
                fault.times, fault.operation, fault.path_contains, fault.error
            ),
        );
        self.process(id).disk.inject(fault);
    }

    /// Slows down a process's disk. Its synchronous operations stall the whole process.
    pub fn set_disk_delay(&mut self, id: ProcessId, delay: DiskDelay) {
        self.trace
            .add_line(self.now, &format_args!("disk of {id}: {delay:?}"));
        self.process(id).disk.set_delay(delay);
    }

    /// Limits the free space on a process's disk to `space` bytes.
    pub fn set_disk_space(&mut self, id: ProcessId, space: u64) {
        self.trace.add_line(
            self.now,
            &format_args!("disk of {id}: space for {space} bytes"),
        );
        self.process(id).disk.set_free_space(space);
    }

    /// Corrupts a file on a process's disk. Fails if the file or range does not exist.
    pub fn corrupt_file(
        &mut self,
        id: ProcessId,
        path: &Path,
        corruption: &DiskCorruption,
    ) -> std::io::Result<()> {
        self.trace.add_line(
            self.now,
            &format_args!("disk of {id}: {} has {corruption:?}", path.display()),
        );
        self.process(id).disk.corrupt(path, corruption)
    }

    /// Restores a backup of a process's disk. Panics if the process is running.
    pub fn restore_disk(&mut self, id: ProcessId, copy: &DiskCopy) {
        assert!(!self.is_running(id), "{id} is still running");
        self.trace.add_line(
            self.now,
            &format_args!("disk of {id}: an old copy is restored"),
        );
        self.process(id).disk.restore(copy);
    }

    /// Replaces a process's disk with an empty one. Panics if the process is running.
    pub fn lose_disk(&mut self, id: ProcessId) {
        assert!(!self.is_running(id), "{id} is still running");
        self.trace.add_line(
            self.now,
            &format_args!("disk of {id}: lost, an empty one is put in"),
        );
        self.process(id).disk.wipe();
    }

    /// Remounts the volume of a stopped process, which loses unflushed data without a reboot.
    ///
    /// # Panics
    /// If the process is running.
    pub fn remount(&mut self, id: ProcessId) {
        assert!(!self.is_running(id), "{id} is still running");
        self.trace
            .add_line(self.now, &format_args!("disk of {id}: remounted"));
        let mut random = self.random.fork(0x000c_4a55);
        self.process(id).disk.remount(&mut random);
    }

    pub fn lose_file(&mut self, id: ProcessId, path: &Path) -> std::io::Result<()> {
        self.trace.add_line(
            self.now,
            &format_args!("disk of {id}: {} is lost", path.display()),
        );
        environment::Disk::remove_file(&self.process(id).disk, path)
    }
}
