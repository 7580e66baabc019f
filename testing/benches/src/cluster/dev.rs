//! Measures how long `highwater dev` takes to report that its three brokers are ready.

use std::time::{Duration, Instant};

use conformance::harness::brokers::BrokerKind;
use conformance::harness::process::{Run, send_signal};
use conformance::{Failure, target};

use crate::brokers::highwater;

const START_COUNT: usize = 10;
const TIMEOUT: Duration = Duration::from_secs(30);
const READY_MESSAGE: &str = "is ready";

/// Returns the startup times in milliseconds.
pub(super) fn run() -> Result<Vec<f64>, Failure> {
    (0..START_COUNT).map(measure_startup).collect()
}

fn measure_startup(number: usize) -> Result<f64, Failure> {
    let BrokerKind::Highwater(program) = highwater() else {
        return Err("expected a Highwater binary".to_owned());
    };
    let directory = target().join("brokers");
    std::fs::create_dir_all(&directory).map_err(|error| error.to_string())?;
    let log = directory.join(format!("dev-{}-{number}.log", std::process::id()));
    let begun = Instant::now();
    let mut running = Run::new(program).args(["dev"]).start(&log)?;
    let elapsed = loop {
        if running.log_text().contains(READY_MESSAGE) {
            break Ok(begun.elapsed());
        }
        if !running.is_alive() || begun.elapsed() > TIMEOUT {
            break Err(format!("dev is not ready: {}", running.log_text()));
        }
        std::thread::sleep(Duration::from_millis(1));
    };
    // SIGINT makes it stop its brokers and delete their data.
    send_signal(running.id(), "INT")?;
    running.wait(TIMEOUT);
    drop(std::fs::remove_file(&log));
    elapsed.map(|elapsed| elapsed.as_secs_f64() * 1000.0)
}
