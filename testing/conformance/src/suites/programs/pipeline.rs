//! Runs workers that copy records from a source to a sink, while a worker and a broker are killed.

use std::time::Duration;

use super::count::{DeliveryStats, missing_records};
use super::fixture::{Fixture, OUTPUT_TOPIC};
use crate::Failure;
use crate::clients::Clients;
use crate::clients::producer::PacedProducer;
use crate::harness::brokers::BrokerKind;
use crate::harness::cluster::until;
use crate::harness::process::{BackgroundProcess, Run};

const WORKER_COUNT: usize = 2;
/// Number of records to write before and after each kill.
const RECORDS_PER_PHASE: usize = 400;
/// Timeout for acknowledged records to arrive. Some programs wait for a dead member's session to
/// expire.
const DELIVERY_TIMEOUT: Duration = Duration::from_secs(600);
/// Pause between reads of the output, so that polling does not starve the program of CPU.
const POLL_INTERVAL: Duration = Duration::from_millis(500);

/// A program that copies records from a source to a sink.
pub trait Pipeline {
    /// Returns the command for a new worker with the unique `number`. All workers share one log
    /// file.
    fn worker_command(&self, fixture: &Fixture<'_>, number: usize) -> Result<Run, Failure>;

    /// Starts services that the workers depend on, such as a database.
    fn before_workers(&self, _fixture: &mut Fixture<'_>) -> Result<(), Failure> {
        Ok(())
    }

    /// Submits a job or creates a connector once the initial workers have started.
    fn after_workers(&self, _fixture: &mut Fixture<'_>) -> Result<(), Failure> {
        Ok(())
    }

    /// Returns the index of a worker that has work in progress. The test kills that worker.
    fn busy_worker(&self, _fixture: &Fixture<'_>) -> Result<usize, Failure> {
        Ok(0)
    }

    /// Returns the producer command. It must number its records from 0, print `A NUMBER` for each
    /// acknowledgement, and print `DONE COUNT` when its input is closed. The default is a Go client
    /// that writes to the topic `input`.
    fn producer_command(&self, fixture: &Fixture<'_>) -> Result<Run, Failure> {
        fixture.producer_command()
    }

    /// Returns the delivered records in arrival order. The default reads the topic `output`.
    fn delivered_records(&self, fixture: &Fixture<'_>) -> Result<Vec<u64>, Failure> {
        fixture.read(OUTPUT_TOPIC)
    }

    fn keeps_order(&self) -> bool {
        true
    }

    fn is_exactly_once(&self) -> bool {
        false
    }
}

/// Runs the program on a new cluster, kills a worker and a broker, and verifies the delivered
/// records.
pub(super) fn run(
    kind: &BrokerKind,
    clients: &Clients,
    program: &dyn Pipeline,
) -> Result<DeliveryStats, Failure> {
    let mut fixture = Fixture::new(kind, clients)?;
    program.before_workers(&mut fixture)?;
    let mut workers = Vec::new();
    for number in 0..WORKER_COUNT {
        workers.push(start_worker(program, &fixture, number)?);
    }
    program.after_workers(&mut fixture)?;
    let mut writer = PacedProducer::start(
        program.producer_command(&fixture)?,
        &fixture.path("writer.log"),
    )?;
    let mut write_and_await_delivery =
        |fixture: &Fixture<'_>, workers: &mut [BackgroundProcess], after: &str| {
            writer.wait_for_acks(RECORDS_PER_PHASE)?;
            wait_for_delivery(program, fixture, workers, &acked_sequences(&writer))
                .map_err(|reason| format!("after {after}: {reason}"))
        };
    write_and_await_delivery(&fixture, &mut workers, "the start")?;

    let busy = program.busy_worker(&fixture)?;
    if let Some(worker) = workers.get_mut(busy) {
        worker.kill();
        *worker = start_worker(program, &fixture, WORKER_COUNT)?;
    }
    write_and_await_delivery(&fixture, &mut workers, "a worker was killed")?;

    let leader = fixture.leader()?;
    fixture.cluster.node(leader)?.kill();
    write_and_await_delivery(&fixture, &mut workers, "a broker was killed")?;
    fixture.cluster.node(leader)?.start()?;
    fixture.cluster.wait_until_formed()?;
    write_and_await_delivery(&fixture, &mut workers, "the broker was started again")?;

    let written: Vec<u64> = writer
        .finish()?
        .acks
        .iter()
        .map(|ack| ack.sequence)
        .collect();
    wait_for_delivery(program, &fixture, &mut workers, &written)?;
    let count = DeliveryStats::verify_delivery(
        &written,
        &program.delivered_records(&fixture)?,
        program.keeps_order(),
    )?;
    match count.duplicates {
        repeated if repeated > 0 && program.is_exactly_once() => {
            Err(format!("{repeated} records arrived twice"))
        }
        _ => Ok(count),
    }
}

fn start_worker(
    program: &dyn Pipeline,
    fixture: &Fixture<'_>,
    number: usize,
) -> Result<BackgroundProcess, Failure> {
    program
        .worker_command(fixture, number)?
        .start(&fixture.workers_log())
}

fn acked_sequences(writer: &PacedProducer) -> Vec<u64> {
    let acks = writer.log().acks;
    acks.iter().map(|ack| ack.sequence).collect()
}

fn wait_for_delivery(
    program: &dyn Pipeline,
    fixture: &Fixture<'_>,
    workers: &mut [BackgroundProcess],
    written: &[u64],
) -> Result<(), Failure> {
    let condition = "all acknowledged records arrive";
    until(DELIVERY_TIMEOUT, condition, || {
        std::thread::sleep(POLL_INTERVAL);
        let missing = missing_records(written, &program.delivered_records(fixture)?);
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
            Err(format!("a worker exited: {}", last.join(" | ")))
        }
    }
}
