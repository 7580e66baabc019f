//! Keeps each log event on one line of bounded length, even if it contains client-supplied text.

use std::fmt;

use authentication::ClientText;
use authorizer_core::AUDIT;
use tracing::field::Field;
use tracing::{Event, Subscriber};
use tracing_subscriber::field::MakeExt as _;
use tracing_subscriber::fmt::format::{Writer, debug_fn};
use tracing_subscriber::fmt::{FmtContext, FormatEvent, FormatFields};
use tracing_subscriber::registry::LookupSpan;

pub(super) const MESSAGE_BYTES_MAX: usize = 4096;
const FIELD_BYTES_MAX: usize = 1024;

/// Formats the message and the fields of an event, each escaped and truncated.
pub(super) fn escaped_fields() -> impl for<'w> FormatFields<'w> + Send + Sync + 'static {
    let write = |out: &mut Writer<'_>, field: &Field, value: &dyn fmt::Debug| {
        // `tracing` passes every value as `Debug`, even a value that is logged with `Display`.
        let value = fmt::from_fn(|f| value.fmt(f));
        match field.name() {
            "message" => write!(out, "{}", ClientText::with_limit(value, MESSAGE_BYTES_MAX)),
            name => write!(
                out,
                "{name}={}",
                ClientText::with_limit(value, FIELD_BYTES_MAX)
            ),
        }
    };
    debug_fn(write).delimited(" ")
}

/// An event formatter that writes audit events unchanged, because they are JSON that is already
/// escaped and limited in size. `F` formats all other events.
pub(super) struct RawAudit<F>(pub(super) F);

impl<S, N, F> FormatEvent<S, N> for RawAudit<F>
where
    S: Subscriber + for<'a> LookupSpan<'a>,
    N: for<'w> FormatFields<'w> + 'static,
    F: FormatEvent<S, N>,
{
    fn format_event(
        &self,
        context: &FmtContext<'_, S, N>,
        out: Writer<'_>,
        event: &Event<'_>,
    ) -> fmt::Result {
        if event.metadata().target() != AUDIT {
            return self.0.format_event(context, out, event);
        }
        let write = |out: &mut Writer<'_>, _: &Field, value: &dyn fmt::Debug| {
            write!(out, "{}", fmt::from_fn(|f| value.fmt(f)))
        };
        debug_fn(write).format_fields(out, event)
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use super::*;

    fn capture_log(log: impl FnOnce()) -> String {
        let file = tempfile::NamedTempFile::new().expect("a file");
        let subscriber = tracing_subscriber::fmt()
            .with_ansi(false)
            .with_target(false)
            .without_time()
            .fmt_fields(escaped_fields())
            .map_event_format(RawAudit)
            .with_writer(Arc::new(file.reopen().expect("open")));
        tracing::subscriber::with_default(subscriber.finish(), log);
        std::fs::read_to_string(file.path()).expect("text")
    }

    #[test]
    fn message_and_fields_are_escaped() {
        let (client, group) = ("a\nERROR b", "c\r\u{1b}[2J");
        let line = capture_log(|| tracing::info!(%group, count = 2, "client {client} joined"));
        assert_eq!(
            line,
            " INFO client a\\nERROR b joined group=c\\r\\u{1b}[2J count=2\n"
        );
    }

    #[test]
    fn truncating_long_value_keeps_later_fields() {
        let long = "x".repeat(30_000);
        let line = capture_log(|| tracing::info!(group = %long, count = 2, "{long}"));
        assert!(line.len() < MESSAGE_BYTES_MAX + FIELD_BYTES_MAX + 100);
        assert!(line.ends_with("x... (30000 bytes) count=2\n"));
    }

    #[test]
    fn audit_events_are_not_truncated() {
        let json = format!("{{\"event\":\"{}\"}}", "x".repeat(30_000));
        assert!(capture_log(|| tracing::info!(target: AUDIT, "{json}")) == json);
    }
}
