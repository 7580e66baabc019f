//! Samples the values for charts. Brokers keep no history, so sampling starts when a chart is first
//! viewed, and stops some time after it was last viewed.

use std::collections::{HashMap, VecDeque};
use std::sync::mpsc::{Receiver, RecvTimeoutError, Sender, channel};
use std::sync::{Arc, Weak};
use std::thread;
use std::time::{Duration, Instant};

use fail_stop::Mutex;
use tokio::sync::Semaphore;

pub(crate) const SAMPLE_INTERVAL: Duration = Duration::from_secs(5);
/// The interval between the first samples, so that a new chart fills quickly.
const INITIAL_INTERVAL: Duration = Duration::from_secs(1);
const INITIAL_SAMPLES: usize = 5;
const WINDOW: Duration = Duration::from_secs(15 * 60);
const IDLE_TIMEOUT: Duration = Duration::from_secs(5 * 60);
const SAMPLERS_MAX: usize = 12;
/// Below the thread limit, because an evicted sampler first finishes its query.
const TOTAL_SAMPLERS_MAX: usize = 48;

/// Limits the sampling threads of all accounts.
static SAMPLER_THREADS: Semaphore = Semaphore::const_new(64);

/// The samplers of all accounts, so that a new chart can replace another account's oldest.
static ACCOUNTS: Mutex<Vec<Weak<Samplers>>> = Mutex::new(Vec::new());

type Samplers = Mutex<HashMap<String, Sampler>>;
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
pub(crate) struct Histories(Arc<Samplers>);

impl Default for Histories {
    fn default() -> Self {
        let samplers = Arc::default();
        let mut accounts = ACCOUNTS.lock();
        accounts.retain(|it| it.strong_count() > 0);
        accounts.push(Arc::downgrade(&samplers));
        Self(samplers)
    }
}

/// Stops the least recently viewed sampler of all accounts if there are too many.
fn enforce_total_limit() {
    let accounts = ACCOUNTS.lock();
    let mut times = Vec::new();
    for samplers in accounts.iter().filter_map(Weak::upgrade) {
        times.extend(samplers.lock().values().map(|it| it.last_viewed));
    }
    if times.len() > TOTAL_SAMPLERS_MAX {
        let oldest = times.into_iter().min();
        for samplers in accounts.iter().filter_map(Weak::upgrade) {
            samplers
                .lock()
                .retain(|_, it| Some(it.last_viewed) != oldest);
        }
    }
}

struct Sampler {
    history: Arc<Mutex<History>>,
    last_viewed: Instant,
    /// Stops the thread when it is dropped.
    _stop: Sender<()>,
}

impl Histories {
    /// Returns the samples for `key`, and starts sampling with `measure` if necessary.
    pub(crate) fn get(&self, key: &str, interval: Duration, measure: Measure) -> History {
        let mut samplers = self.0.lock();
        if let Some(sampler) = samplers.get_mut(key) {
            sampler.last_viewed = Instant::now();
            return sampler.history.lock().clone();
        }
        if samplers.len() >= SAMPLERS_MAX {
            let oldest = samplers.values().map(|it| it.last_viewed).min();
            samplers.retain(|_, it| Some(it.last_viewed) != oldest);
        }
        samplers.extend(Sampler::start(interval, measure).map(|it| (key.to_owned(), it)));
        drop(samplers);
        enforce_total_limit();
        History::default()
    }

    pub(super) fn expire(&self, now: Instant) {
        self.0
            .lock()
            .retain(|_, it| now < it.last_viewed + IDLE_TIMEOUT);
    }
}

impl Sampler {
    /// Returns `None` if no thread is available.
    fn start(interval: Duration, measure: Measure) -> Option<Self> {
        let permit = SAMPLER_THREADS.try_acquire().ok()?;
        let (stop, stopped) = channel();
        let history = Arc::<Mutex<History>>::default();
        let shared = Arc::clone(&history);
        let run = move || {
            sample_until(&stopped, interval, measure, &shared);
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

fn sample_until(
    stopped: &Receiver<()>,
    interval: Duration,
    mut measure: Measure,
    history: &Mutex<History>,
) {
    for count in 1.. {
        let time = Instant::now();
        let sample = fail_stop::catch(&mut measure).unwrap_or_default();
        history.lock().push(time, sample);
        let interval = if count < INITIAL_SAMPLES {
            INITIAL_INTERVAL
        } else {
            interval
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
                start + SAMPLE_INTERVAL * index,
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

    #[test]
    fn new_chart_replaces_oldest_chart_of_another_account() {
        let accounts = [(); TOTAL_SAMPLERS_MAX + 1].map(|()| Histories::default());
        for account in &accounts {
            account.get("a", SAMPLE_INTERVAL, Box::new(Sample::new));
        }
        assert!(accounts[0].0.lock().is_empty());
        assert_eq!(accounts[TOTAL_SAMPLERS_MAX].0.lock().len(), 1);
    }
}
