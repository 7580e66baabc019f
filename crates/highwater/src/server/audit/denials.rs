//! Rate-limits the authorization denials in the node's log. The audit log is not limited.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Debug;
use std::io;
use std::sync::Arc;
use std::thread;
use std::time::Duration;

use authorizer_core::DENIALS;
use fail_stop::Mutex;
use tracing::field::{Field, Visit};
use tracing::{Event, Subscriber};
use tracing_subscriber::fmt::format::{DefaultVisitor, Writer};
use tracing_subscriber::layer::{Context, Layer};

const WINDOW: Duration = Duration::from_secs(10);
/// Maximum number of lines per window for one principal and host, so that one client does not hide
/// the others.
const LINES_PER_CLIENT_MAX: usize = 10;
/// Maximum number of lines per window.
const LINES_MAX: usize = 100;

/// A log layer that suppresses repeated and excess denials, and logs their number at the end of
/// each window.
#[derive(Default)]
pub(crate) struct DenialRateLimit {
    window: Arc<Mutex<Window>>,
}

impl DenialRateLimit {
    /// Starts a thread that ends the current window and then exits.
    fn start_timer(&self) -> io::Result<()> {
        let window = Arc::clone(&self.window);
        let timer = thread::Builder::new().name("denials".to_owned());
        timer.spawn(move || {
            thread::sleep(WINDOW);
            let suppressed = std::mem::take(&mut *window.lock()).suppressed;
            if suppressed > 0 {
                tracing::info!(
                    target: DENIALS,
                    "suppressed {suppressed} more denials in the last {} s; the audit log \
                     (highwater.audit.log) lists each one",
                    WINDOW.as_secs()
                );
            }
        })?;
        Ok(())
    }
}

impl<S: Subscriber> Layer<S> for DenialRateLimit {
    fn event_enabled(&self, event: &Event<'_>, _: Context<'_, S>) -> bool {
        let metadata = event.metadata();
        // Let other events pass, including this layer's summary, which has no principal.
        if metadata.target() != DENIALS || metadata.fields().field("principal").is_none() {
            return true;
        }
        let mut denial = Denial::default();
        event.record(&mut denial);
        let mut window = self.window.lock();
        if !window.has_timer {
            // If the thread cannot be started, the next denial tries again.
            window.has_timer = self.start_timer().is_ok();
        }
        window.admit(denial)
    }
}

#[derive(Default)]
struct Denial {
    /// The principal and the host.
    client: String,
    /// All other fields.
    text: String,
}

impl Visit for Denial {
    fn record_debug(&mut self, field: &Field, value: &dyn Debug) {
        let part = match field.name() {
            "principal" | "host" => &mut self.client,
            _ => &mut self.text,
        };
        DefaultVisitor::new(Writer::new(part), false).record_debug(field, value);
    }
}

/// The denials of the current window, which begins with its first denial.
#[derive(Default)]
struct Window {
    logged: BTreeMap<String, BTreeSet<String>>,
    lines: usize,
    suppressed: u64,
    has_timer: bool,
}

impl Window {
    /// Returns whether to log a denial, and counts it as suppressed otherwise.
    fn admit(&mut self, denial: Denial) -> bool {
        let is_admitted = self.lines < LINES_MAX && {
            let logged = self.logged.entry(denial.client).or_default();
            logged.len() < LINES_PER_CLIENT_MAX && logged.insert(denial.text)
        };
        match is_admitted {
            true => self.lines += 1,
            false => self.suppressed += 1,
        }
        is_admitted
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn count_admitted(window: &mut Window, denials: impl Iterator<Item = (usize, usize)>) -> usize {
        let denials = denials.map(|(client, text)| Denial {
            client: client.to_string(),
            text: text.to_string(),
        });
        denials.map(|it| usize::from(window.admit(it))).sum()
    }

    #[test]
    fn rate_limit_on_one_client_does_not_affect_others() {
        let mut window = Window::default();
        assert_eq!(count_admitted(&mut window, (0..500).map(|_| (0, 0))), 1);
        let distinct = (0..500).map(|text| (1, text));
        assert_eq!(count_admitted(&mut window, distinct), LINES_PER_CLIENT_MAX);
        assert_eq!(count_admitted(&mut window, [(2, 0)].into_iter()), 1);
        assert_eq!(window.suppressed, 989);
    }

    #[test]
    fn many_clients_share_a_total_limit() {
        let mut window = Window::default();
        let denials = (0..500).map(|client| (client, 0));
        assert_eq!(count_admitted(&mut window, denials), LINES_MAX);
        assert_eq!(window.logged.len(), LINES_MAX);
    }
}
