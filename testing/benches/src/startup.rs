//! Measures the time from process start to the first acknowledged record.

use std::net::TcpListener;
use std::path::Path;
use std::time::{Duration, Instant};

use bytes::Bytes;
use conformance::clients::wire::Connection;
use conformance::harness::brokers::BrokerKind;
use conformance::harness::process::{BackgroundProcess, Output, Run};
use conformance::{Failure, target};

use crate::brokers::{highwater, kafka};
use crate::requests::{METADATA_VERSION, batch, metadata_request, produce_with_retries};

/// Number of measured starts of Highwater. Kafka is started only a few times, for reference.
const HIGHWATER_STARTS: usize = 20;
const KAFKA_STARTS: usize = 3;
const START_TIMEOUT: Duration = Duration::from_secs(60);
const TOPIC: &str = "first";

/// Startup times in milliseconds.
#[derive(Debug)]
pub(crate) struct StartupTimes {
    pub(crate) highwater: Vec<f64>,
    /// Empty if Kafka is not available.
    pub(crate) kafka: Vec<f64>,
}

/// Starts each broker repeatedly, each time with an empty log directory.
pub(crate) fn run() -> Result<StartupTimes, Failure> {
    let batch = batch();
    let kind = highwater();
    measure_startup(&kind, &batch)?;
    let ours = (0..HIGHWATER_STARTS)
        .map(|_| measure_startup(&kind, &batch))
        .collect::<Result<_, _>>()?;
    let kafka = match kafka() {
        Ok(kind) => (0..KAFKA_STARTS)
            .map(|_| measure_startup(&kind, &batch))
            .collect::<Result<_, _>>()?,
        Err(_) => Vec::new(),
    };
    Ok(StartupTimes {
        highwater: ours,
        kafka,
    })
}

fn free_port() -> Result<u16, Failure> {
    TcpListener::bind("127.0.0.1:0")
        .and_then(|listener| listener.local_addr())
        .map(|address| address.port())
        .map_err(|error| error.to_string())
}

fn measure_startup(kind: &BrokerKind, batch: &Bytes) -> Result<f64, Failure> {
    let (port, controller) = (free_port()?, free_port()?);
    let directory = target().join("brokers").join(format!("start-{port}"));
    std::fs::create_dir_all(&directory).map_err(|error| error.to_string())?;
    let properties = directory.join("server.properties");
    let text = format!(
        "process.roles=broker,controller\n\
         node.id=0\n\
         listeners=PLAINTEXT://127.0.0.1:{port},CONTROLLER://127.0.0.1:{controller}\n\
         advertised.listeners=PLAINTEXT://127.0.0.1:{port},CONTROLLER://127.0.0.1:{controller}\n\
         controller.listener.names=CONTROLLER\n\
         listener.security.protocol.map=PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT\n\
         controller.quorum.bootstrap.servers=127.0.0.1:{controller}\n\
         log.dirs={}\n",
        directory.join("data").display()
    );
    std::fs::write(&properties, text).map_err(|error| error.to_string())?;
    let time = time_first_acknowledgement(kind, &properties, &directory, port, batch);
    // Best effort: a leftover directory is harmless.
    drop(std::fs::remove_dir_all(&directory));
    time
}

fn time_first_acknowledgement(
    kind: &BrokerKind,
    properties: &Path,
    directory: &Path,
    port: u16,
    batch: &Bytes,
) -> Result<f64, Failure> {
    let properties = properties.display().to_string();
    let run = match kind {
        BrokerKind::Highwater(program) => Run::new(program).args(["server", &properties]),
        BrokerKind::Kafka(java) => {
            java.run("kafka.tools.StorageTool")
                .args([
                    "format",
                    "--standalone",
                    "-t",
                    "aGlnaHdhdGVyLXRlc3RzMQ",
                    "-c",
                    &properties,
                ])
                .output()
                .and_then(Output::require_success)?;
            java.broker("kafka.Kafka").args([&properties])
        }
    };
    let start = Instant::now();
    let mut running = run.start(&directory.join("broker.log"))?;
    let bootstrap = format!("127.0.0.1:{port}");
    while start.elapsed() < START_TIMEOUT {
        if try_produce(&bootstrap, batch).is_ok() {
            return Ok(start.elapsed().as_secs_f64() * 1000.0);
        }
        if !running.is_alive() {
            break;
        }
        std::thread::sleep(Duration::from_micros(500));
    }
    Err(format!(
        "{} did not acknowledge a record: {}",
        kind.name(),
        log_tail(&running)
    ))
}

fn try_produce(bootstrap: &str, batch: &Bytes) -> Result<(), Failure> {
    let mut connection = Connection::open(bootstrap)?;
    let response = connection.call(METADATA_VERSION, &metadata_request(TOPIC))?;
    if response
        .topics
        .first()
        .is_none_or(|topic| topic.error_code != 0)
    {
        return Err("the topic does not exist yet".to_owned());
    }
    produce_with_retries(&mut connection, TOPIC, 0, batch)
}

fn log_tail(running: &BackgroundProcess) -> String {
    let log = running.log_text();
    let lines: Vec<&str> = log.lines().collect();
    let tail = lines.iter().skip(lines.len().saturating_sub(5)).copied();
    tail.collect::<Vec<_>>().join(" | ")
}
