//! Samples the values for charts. Brokers keep no history, so sampling starts when a chart is first
//! viewed, and stops some time after it was last viewed.

use std::collections::{HashMap, VecDeque};
use std::sync::mpsc::{Receiver, RecvTimeoutError, Sender, channel};
use std::sync::{Arc, Mutex};
use std::thread;
use std::time::{Duration, Instant};

use tokio::sync::Semaphore;

use crate::lock;

const INTERVAL: Duration = Duration::from_secs(5);
/// The interval between the first samples, so that a new chart fills quickly.
const INITIAL_INTERVAL: Duration = Duration::from_secs(1);
const INITIAL_SAMPLES: usize = 5;
const WINDOW: Duration = Duration::from_secs(15 * 60);
const IDLE_TIMEOUT: Duration = Duration::from_secs(5 * 60);
const SAMPLERS_MAX: usize = 12;

/// Limits the sampling threads of all accounts.
static SAMPLER_THREADS: Semaphore = Semaphore::const_new(64);

/// Named values that were measured together. An unknown value is left out.
pub(crate) type Sample = Vec<(String, f64)>;
type Measure = Box<dyn FnMut() -> Sample + Send>;

/// Samples, oldest first.
#[derive(Clone, Default)]
pub(crate) struct History(VecDeque<(Instant, Sample)>);

/// One line of a chart.
pub(crate) struct Series {
    pub(crate) name: String,
    /// The values, oldest first. `None` is a gap.
    pub(crate) points: Vec<(Instant, Option<f64>)>,
}

impl History {
    pub(crate) fn series(&self, name: &str) -> Series {
        let points = self.0.iter().map(|(time, sample)| {
            let entry = sample.iter().find(|(key, _)| key == name);
            (*time, entry.map(|(_, value)| *value))
        });
        Series {
            name: name.to_owned(),
            points: points.collect(),
        }
    }

    fn push(&mut self, time: Instant, sample: Sample) {
        self.0.retain(|(earlier, _)| time < *earlier + WINDOW);
        self.0.push_back((time, sample));
    }
}

impl Series {
    /// Converts a counter to its increase per second. A decrease becomes a gap.
    pub(crate) fn rate(self) -> Self {
        let pairs = self.points.iter().zip(self.points.iter().skip(1));
        let points = pairs.map(|(&(start, before), &(end, after))| {
            let seconds = (end - start).as_secs_f64();
            let rate = before
                .zip(after)
                .map(|(before, after)| (after - before) / seconds);
            (end, rate.filter(|rate| *rate >= 0.0))
        });
        Self {
            points: points.collect(),
            name: self.name,
        }
    }

    pub(crate) fn latest(&self) -> Option<f64> {
        self.points.last()?.1
    }
}

/// The samplers of one account.
#[derive(Default)]
pub(crate) struct Histories(Mutex<HashMap<String, Sampler>>);

struct Sampler {
    history: Arc<Mutex<History>>,
    last_viewed: Instant,
    /// Stops the thread when it is dropped.
    _stop: Sender<()>,
}

impl Histories {
    /// Returns the samples for `key`, and starts sampling with `measure` if necessary.
    pub(crate) fn get(&self, key: &str, measure: Measure) -> History {
        let mut samplers = lock(&self.0);
        if let Some(sampler) = samplers.get_mut(key) {
            sampler.last_viewed = Instant::now();
            return lock(&sampler.history).clone();
        }
        if samplers.len() >= SAMPLERS_MAX {
            let oldest = samplers.values().map(|it| it.last_viewed).min();
            samplers.retain(|_, it| Some(it.last_viewed) != oldest);
        }
        samplers.extend(Sampler::start(measure).map(|it| (key.to_owned(), it)));
        History::default()
    }

    pub(super) fn expire(&self, now: Instant) {
        lock(&self.0).retain(|_, it| now < it.last_viewed + IDLE_TIMEOUT);
    }
}

impl Sampler {
    /// Returns `None` if no thread is available.
    fn start(measure: Measure) -> Option<Self> {
        let permit = SAMPLER_THREADS.try_acquire().ok()?;
        let (stop, stopped) = channel();
        let history = Arc::<Mutex<History>>::default();
        let shared = Arc::clone(&history);
        let run = move || {
            sample_until(&stopped, measure, &shared);
            drop(permit);
        };
        thread::Builder::new()
            .name("console-chart".to_owned())
            .spawn(run)
            .ok()?;
        Some(Self {
            history,
            last_viewed: Instant::now(),
            _stop: stop,
        })
    }
}

fn sample_until(stopped: &Receiver<()>, mut measure: Measure, history: &Mutex<History>) {
    for count in 1.. {
        let (time, sample) = (Instant::now(), measure());
        lock(history).push(time, sample);
        let interval = if count < INITIAL_SAMPLES {
            INITIAL_INTERVAL
        } else {
            INTERVAL
        };
        if stopped.recv_timeout(interval) != Err(RecvTimeoutError::Timeout) {
            return;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn rate_has_gaps_for_missing_samples_and_decreases() {
        let (mut history, start) = (History::default(), Instant::now());
        for (index, value) in (0..).zip([Some(0.0), Some(50.0), None, Some(60.0), Some(5.0)]) {
            history.push(
                start + INTERVAL * index,
                Vec::from_iter(value.map(|it| ("a".to_owned(), it))),
            );
        }
        let rates: Vec<_> = history
            .series("a")
            .rate()
            .points
            .iter()
            .map(|it| it.1)
            .collect();
        assert_eq!(rates, [Some(10.0), None, None, None]);
    }
}
