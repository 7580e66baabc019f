//! A producer that writes the lines of the data set to partition 0 of a topic, over and over.

use std::process::ChildStdin;
use std::time::Duration;

use crate::harness::cluster::Cluster;
use crate::harness::process::Running;
use crate::suites::checks::Clients;
use crate::suites::real_data::Digest;
use crate::{Failure, tools};

/// The output of the producer.
#[derive(Debug, Default)]
pub(crate) struct Reported {
    /// Unix second, bytes offered and acknowledged in it.
    pub(crate) seconds: Vec<(u64, u64, u64)>,
    pub(crate) gaps: Vec<(u64, u64)>,
    pub(crate) errors: Vec<String>,
    pub(crate) sent: Option<Digest>,
}

impl Reported {
    pub(crate) fn parse(text: &str) -> Self {
        let mut reported = Self::default();
        for line in text.lines() {
            let words: Vec<&str> = line.split(' ').collect();
            let number = |at: usize| {
                words
                    .get(at)
                    .and_then(|word| word.parse().ok())
                    .unwrap_or(0)
            };
            match words.first() {
                Some(&"S") => reported.seconds.push((number(1), number(2), number(3))),
                Some(&"G") => reported.gaps.push((number(1), number(2))),
                Some(&"E") => reported.errors.push(line.chars().skip(2).collect()),
                Some(&"DONE") => {
                    let hash = words
                        .get(3)
                        .and_then(|word| u64::from_str_radix(word, 16).ok());
                    reported.sent = Some(Digest::reported(number(1), number(2), hash.unwrap_or(0)));
                }
                _ => {}
            }
        }
        reported
    }
}

/// A running producer.
pub(crate) struct Stream {
    running: Running,
    input: Option<ChildStdin>,
}

impl Stream {
    /// Starts to write to the topic `name` at `rate` bytes per second, or unthrottled if that is zero.
    pub(crate) fn start(
        cluster: &Cluster,
        clients: &Clients,
        rate: u64,
        name: &str,
    ) -> Result<Self, Failure> {
        let go = clients.go.as_ref().map_err(ToString::to_string)?;
        let texts = tools::data_set().map_err(|missing| missing.to_string())?;
        let run = cluster
            .client(go.run().args(["stream"]))
            .args([name, &rate.to_string()])
            .args(texts);
        let (running, input) =
            run.start_fed(&cluster.folder().join(format!("stream-{name}.log")))?;
        Ok(Self {
            running,
            input: Some(input),
        })
    }

    /// Stops the producer and waits for its last acknowledgement.
    pub(crate) fn finish(mut self) -> Result<Reported, Failure> {
        drop(self.input.take());
        let code = self.running.wait(Duration::from_secs(180));
        let reported = Reported::parse(&self.running.log_text());
        match (code, &reported.sent) {
            (Some(0), Some(_)) => Ok(reported),
            (code, _) => Err(format!(
                "the producer ended with {code:?}: {:?}",
                reported.errors.first()
            )),
        }
    }
}
