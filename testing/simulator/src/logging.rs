//! The `tracing` subscriber that all simulated nodes of the process share.

use std::sync::Once;

use authorizer_core::AUDIT;
use tracing_subscriber::filter::{Targets, filter_fn};
use tracing_subscriber::layer::{Layer, SubscriberExt};
use tracing_subscriber::util::SubscriberInitExt;

use crate::audit_log::AuditCaptureLayer;
use crate::branches::{BranchCounter, is_branch};

/// Installs the global subscriber, which counts recovery branches and captures audit events. It
/// also prints the events that match `filter`, or else `RUST_LOG`. Only the first call has an
/// effect.
///
/// # Panics
/// If another global subscriber is installed, because the audit checker would then see no events.
pub fn install(filter: Option<&str>) {
    static INSTALL: Once = Once::new();
    INSTALL.call_once(|| {
        let filter = filter
            .map(str::to_owned)
            .or_else(|| std::env::var("RUST_LOG").ok());
        let filter = filter.and_then(|text| {
            let parsed = text.parse::<Targets>();
            parsed
                .inspect_err(|error| eprintln!("ignoring the log filter {text:?}: {error}"))
                .ok()
        });
        let print = tracing_subscriber::fmt::layer()
            .without_time()
            .with_ansi(false);
        tracing_subscriber::registry()
            .with(BranchCounter.with_filter(filter_fn(is_branch)))
            .with(AuditCaptureLayer.with_filter(filter_fn(|event| event.target() == AUDIT)))
            .with(filter.map(|filter| print.with_filter(filter)))
            .init();
        // A test on another thread may have disabled a call site during the installation.
        tracing::callsite::rebuild_interest_cache();
    });
}
