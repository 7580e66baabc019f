//! Workers that take records from one place to another, while one of them and a broker are killed.

use std::time::Duration;

use super::count::{Count, missing};
use super::site::{OUTPUT, Site};
use crate::Failure;
use crate::clients::Clients;
use crate::clients::producer::PacedProducer;
use crate::harness::brokers::Kind;
use crate::harness::cluster::until;
use crate::harness::process::{Run, Running};

/// How many workers run at a time.
const WORKERS: usize = 2;
/// Records that are written before and after each kill.
const BETWEEN: usize = 400;
/// Longest wait until what was acknowledged has arrived: some programs wait for a dead member's session to end.
const ARRIVE_LIMIT: Duration = Duration::from_secs(600);
/// Reading all records without a pause would take the processors from the program.
const READ_EVERY: Duration = Duration::from_millis(500);

/// A program that takes records from one place to another.
pub trait Pipeline {
    /// One more worker. All of them print to one file; `number` is different for each.
    ///
    /// # Errors
    /// Something that it needs is missing.
    fn worker(&self, site: &Site<'_>, number: usize) -> Result<Run, Failure>;

    /// Starts what the workers need to be there before them, such as a database.
    ///
    /// # Errors
    /// It does not start.
    fn before_workers(&self, _site: &mut Site<'_>) -> Result<(), Failure> {
        Ok(())
    }

    /// Tells the first workers what to do, where they need that: submits a job, or creates a connector.
    ///
    /// # Errors
    /// They refuse it.
    fn after_workers(&self, _site: &mut Site<'_>) -> Result<(), Failure> {
        Ok(())
    }

    /// Which of the first workers has work to lose, and is killed.
    ///
    /// # Errors
    /// They do not say.
    fn busy_worker(&self, _site: &Site<'_>) -> Result<usize, Failure> {
        Ok(0)
    }

    /// Who writes: prints `A NUMBER` for each acknowledged record, with the numbers from 0 on in the order of writing, and `DONE
    /// COUNT` after its input has ended. Without one of the program's own, a Go client writes to the topic `input`.
    ///
    /// # Errors
    /// Something that it needs is missing.
    fn writer(&self, site: &Site<'_>) -> Result<Run, Failure> {
        site.writer()
    }

    /// The records that have arrived, in the order of their arrival. Those of the topic `output`, unless the program has another
    /// place.
    ///
    /// # Errors
    /// They cannot be read.
    fn arrived(&self, site: &Site<'_>) -> Result<Vec<u64>, Failure> {
        site.read(OUTPUT)
    }

    /// Whether the program promises that records of a key arrive in their order.
    fn keeps_order(&self) -> bool {
        true
    }

    /// Whether it promises that no record arrives twice.
    fn is_exact(&self) -> bool {
        false
    }
}

/// Lets the program work on a cluster of its own, kills a worker and a broker under way, and counts what arrived.
pub(super) fn run(
    kind: &Kind,
    clients: &Clients,
    program: &dyn Pipeline,
) -> Result<Count, Failure> {
    let mut site = Site::new(kind, clients)?;
    program.before_workers(&mut site)?;
    let mut workers = Vec::new();
    for number in 0..WORKERS {
        workers.push(start(program, &site, number)?);
    }
    program.after_workers(&mut site)?;
    let mut writer = PacedProducer::start(program.writer(&site)?, &site.path("writer.log"))?;
    let mut written_arrives = |site: &Site<'_>, workers: &mut [Running], after: &str| {
        writer.wait_for_acks(BETWEEN)?;
        all_arrive(program, site, workers, &acknowledged(&writer))
            .map_err(|why| format!("after {after}: {why}"))
    };
    written_arrives(&site, &mut workers, "the start")?;

    let busy = program.busy_worker(&site)?;
    if let Some(worker) = workers.get_mut(busy) {
        worker.kill();
        *worker = start(program, &site, WORKERS)?;
    }
    written_arrives(&site, &mut workers, "a worker was killed")?;

    let leader = site.leader()?;
    site.cluster.node(leader)?.kill();
    written_arrives(&site, &mut workers, "a broker was killed")?;
    site.cluster.node(leader)?.up()?;
    site.cluster.wait_until_formed()?;
    written_arrives(&site, &mut workers, "the broker was started again")?;

    let written: Vec<u64> = writer
        .finish()?
        .acks
        .iter()
        .map(|ack| ack.sequence)
        .collect();
    all_arrive(program, &site, &mut workers, &written)?;
    let count = Count::of(&written, &program.arrived(&site)?, program.keeps_order())?;
    match count.repeated {
        repeated if repeated > 0 && program.is_exact() => {
            Err(format!("{repeated} records arrived twice"))
        }
        _ => Ok(count),
    }
}

fn start(program: &dyn Pipeline, site: &Site<'_>, number: usize) -> Result<Running, Failure> {
    program.worker(site, number)?.start(&site.workers_log())
}

fn acknowledged(writer: &PacedProducer) -> Vec<u64> {
    let acks = writer.log().acks;
    acks.iter().map(|ack| ack.sequence).collect()
}

fn all_arrive(
    program: &dyn Pipeline,
    site: &Site<'_>,
    workers: &mut [Running],
    written: &[u64],
) -> Result<(), Failure> {
    let what = "all acknowledged records arrive";
    until(ARRIVE_LIMIT, what, || {
        std::thread::sleep(READ_EVERY);
        let missing = missing(written, &program.arrived(site)?);
        match missing.first() {
            None => Ok(Some(())),
            Some(first) => Err(format!(
                "{} of {} are missing, the first is {first}",
                missing.len(),
                written.len()
            )),
        }
    })?;
    match workers
        .iter_mut()
        .find_map(|worker| (!worker.is_alive()).then(|| worker.log_text()))
    {
        None => Ok(()),
        Some(log) => {
            let last: Vec<&str> = log.lines().rev().take(3).collect();
            Err(format!("a worker has ended: {}", last.join(" | ")))
        }
    }
}
