//! Changes the log filter of the running process.
//!
//! A live level overrides the filter from startup for one crate, or its default level (`root`).
//! DEBUG and TRACE expire, so that a forgotten setting cannot fill a disk.

use std::collections::BTreeMap;
use std::thread;
use std::time::{Duration, Instant};

use authentication::ClientText;
use authorizer_core::{AUDIT, Origin};
use broker::{Diagnostics, LogLevelChanges};
use fail_stop::{Condvar, Mutex, MutexGuard};
use tracing::{Level, Subscriber};
use tracing_subscriber::filter::{LevelFilter, Targets};
use tracing_subscriber::layer::SubscriberExt as _;
use tracing_subscriber::reload;
use tracing_subscriber::util::{SubscriberInitExt as _, TryInitError};

const ROOT: &str = "root";
/// The default level, and the target prefixes of all log lines.
const LOGGERS: [&str; 10] = [
    ROOT,
    "admin",
    "authorizer",
    "broker",
    "controller",
    "environment_os",
    "highwater",
    "metadata_store",
    "node",
    "replicas",
];
/// The default duration of the levels DEBUG and TRACE.
const VERBOSE_DURATION: Duration = Duration::from_secs(30 * 60);
/// Maximum length of a client's text in an error message.
const QUOTED_BYTES_MAX: usize = 200;

/// `None` until logging has started.
static FILTER: Mutex<Option<LiveFilter>> = Mutex::new(None);
/// Wakes the expiry thread after a change.
static CHANGED: Condvar = Condvar::new();

struct LiveFilter {
    at_startup: Targets,
    overrides: BTreeMap<&'static str, LiveLevel>,
    reload: Box<dyn Fn(Targets) + Send>,
    has_expiry_thread: bool,
}

struct LiveLevel {
    level: LevelFilter,
    expires_at: Option<Instant>,
}

/// Installs `subscriber` for the whole process, with a filter that can be changed later.
pub(crate) fn install(
    subscriber: impl Subscriber + Send + Sync + 'static,
    at_startup: Targets,
) -> Result<(), TryInitError> {
    let overrides = BTreeMap::new();
    let (layer, handle) = reload::Layer::new(merge(&at_startup, &overrides));
    subscriber.with(layer).try_init()?;
    *lock() = Some(LiveFilter {
        at_startup,
        overrides,
        // Reloading fails only if the subscriber has been dropped.
        reload: Box::new(move |targets| drop(handle.reload(targets))),
        has_expiry_thread: false,
    });
    Ok(())
}

fn lock() -> MutexGuard<'static, Option<LiveFilter>> {
    FILTER.lock()
}

/// Returns the effective filter. It never hides the audit log or the changes of log levels.
fn merge(at_startup: &Targets, overrides: &BTreeMap<&'static str, LiveLevel>) -> Targets {
    let root = overrides.get(ROOT).map(|it| it.level);
    let root = root
        .or(at_startup.default_level())
        .unwrap_or(LevelFilter::OFF);
    let crates = || overrides.iter().filter(|(logger, _)| **logger != ROOT);
    let kept = at_startup.iter();
    let kept = kept.filter(|(target, _)| !crates().any(|(logger, _)| target.starts_with(logger)));
    Targets::new()
        .with_default(root)
        .with_targets(kept)
        .with_targets(crates().map(|(logger, it)| (*logger, it.level)))
        .with_target(AUDIT, LevelFilter::INFO)
        .with_target(module_path!(), LevelFilter::INFO)
}

fn effective_level(targets: &Targets, logger: &str) -> String {
    let levels = [
        Level::TRACE,
        Level::DEBUG,
        Level::INFO,
        Level::WARN,
        Level::ERROR,
    ];
    let level = levels.iter().find(|it| targets.would_enable(logger, it));
    level.map_or("OFF", Level::as_str).to_owned()
}

fn parse_logger(name: &str) -> Result<&'static str, String> {
    LOGGERS.into_iter().find(|it| *it == name).ok_or_else(|| {
        let name = ClientText::with_limit(name, QUOTED_BYTES_MAX);
        format!(
            "The logger {name} does not exist. The loggers are {}.",
            LOGGERS.join(", ")
        )
    })
}

fn parse_level(text: &str) -> Result<LevelFilter, String> {
    Ok(match text.to_ascii_uppercase().as_str() {
        "OFF" => LevelFilter::OFF,
        // Fatal errors are logged as ERROR.
        "FATAL" | "ERROR" => LevelFilter::ERROR,
        "WARN" => LevelFilter::WARN,
        "INFO" => LevelFilter::INFO,
        "DEBUG" => LevelFilter::DEBUG,
        "TRACE" => LevelFilter::TRACE,
        _ => {
            let text = ClientText::with_limit(text, QUOTED_BYTES_MAX);
            return Err(format!(
                "The log level {text} does not exist. Use OFF, ERROR, WARN, INFO, DEBUG or TRACE."
            ));
        }
    })
}

impl LiveFilter {
    fn apply(&self) {
        (self.reload)(merge(&self.at_startup, &self.overrides));
    }

    fn set(&mut self, logger: &'static str, level: LevelFilter, duration: Option<Duration>) {
        let duration = duration.or((level >= LevelFilter::DEBUG).then_some(VERBOSE_DURATION));
        let expires_at = duration.map(|duration| Instant::now() + duration);
        self.overrides
            .insert(logger, LiveLevel { level, expires_at });
        match duration {
            Some(duration) => {
                tracing::info!("the log level of {logger} is {level} for {duration:?}")
            }
            None => tracing::info!("the log level of {logger} is {level} until the next restart"),
        }
    }

    /// Removes the expired levels, and returns the time until the next one expires.
    fn expire(&mut self, now: Instant) -> Option<Duration> {
        let is_expired = |_: &&str, it: &mut LiveLevel| it.expires_at.is_some_and(|at| at <= now);
        let expired: Vec<_> = self.overrides.extract_if(.., is_expired).collect();
        if !expired.is_empty() {
            self.apply();
        }
        for (logger, LiveLevel { level, .. }) in expired {
            tracing::info!("the log level {level} of {logger} has expired");
        }
        let next = self.overrides.values().filter_map(|it| it.expires_at).min();
        next.map(|at| at - now)
    }
}

fn run_expiry_thread() {
    let mut guard = lock();
    while let Some(filter) = guard.as_mut() {
        guard = match filter.expire(Instant::now()) {
            Some(timeout) => CHANGED.wait_timeout(guard, timeout).0,
            None => CHANGED.wait(guard),
        };
    }
}

/// The version and the log levels of this process.
pub(crate) struct ProcessDiagnostics;

impl Diagnostics for ProcessDiagnostics {
    fn version(&self) -> &str {
        env!("HIGHWATER_VERSION")
    }

    fn log_levels(&self) -> Vec<(&'static str, String)> {
        let targets = lock()
            .as_ref()
            .map(|it| merge(&it.at_startup, &it.overrides));
        let targets = targets.unwrap_or_default();
        LOGGERS
            .map(|it| (it, effective_level(&targets, it)))
            .to_vec()
    }

    fn change_log_levels(
        &self,
        changes: &LogLevelChanges<'_>,
        origin: &Origin,
    ) -> Result<(), String> {
        let mut levels = BTreeMap::new();
        for (logger, level) in &changes.levels {
            levels.insert(parse_logger(logger)?, level.map(parse_level).transpose()?);
        }
        if changes.validate_only {
            return Ok(());
        }
        let mut guard = lock();
        let filter = guard.as_mut().ok_or("Logging has not started.")?;
        if !filter.has_expiry_thread {
            let builder = thread::Builder::new().name("log-levels".to_owned());
            let started = builder.spawn(run_expiry_thread);
            started.map_err(|error| format!("The expiry thread cannot be started: {error}."))?;
            filter.has_expiry_thread = true;
        }
        // The change may silence the `admin` logger, which would otherwise name the client.
        let principal = origin.client.principal.to_string();
        let principal = ClientText::with_limit(&principal, QUOTED_BYTES_MAX);
        tracing::info!(%principal, host = %origin.client.host, "changing log levels");
        for (logger, level) in levels {
            match level {
                Some(level) => filter.set(logger, level, changes.duration),
                None if filter.overrides.remove(logger).is_some() => {
                    tracing::info!("the log level of {logger} is reset");
                }
                None => {}
            }
        }
        filter.apply();
        CHANGED.notify_one();
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn filter(at_startup: &str) -> LiveFilter {
        LiveFilter {
            at_startup: at_startup.parse().unwrap(),
            overrides: BTreeMap::new(),
            reload: Box::new(drop),
            has_expiry_thread: false,
        }
    }

    fn level_of(filter: &LiveFilter, target: &str) -> String {
        effective_level(&merge(&filter.at_startup, &filter.overrides), target)
    }

    #[test]
    fn live_level_replaces_startup_levels_of_its_crate_only() {
        let mut filter = filter("info,broker::groups=trace,replicas=debug");
        filter.set("broker", LevelFilter::WARN, None);
        filter.set(ROOT, LevelFilter::OFF, None);
        let levels = ["broker::groups", "replicas", "node", AUDIT].map(|it| level_of(&filter, it));
        assert_eq!(levels, ["WARN", "DEBUG", "OFF", "INFO"]);
    }

    #[test]
    fn only_verbose_levels_expire_by_default() {
        let mut filter = filter("info");
        filter.set("broker", LevelFilter::DEBUG, None);
        filter.set("node", LevelFilter::ERROR, None);
        assert_eq!(filter.expire(Instant::now() + VERBOSE_DURATION), None);
        assert_eq!(
            ["broker", "node"].map(|it| level_of(&filter, it)),
            ["INFO", "ERROR"]
        );
    }
}
