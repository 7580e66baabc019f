//! The real environment: files, sockets, clock and threads.
//!
//! [`Driver`] runs the nodes of one process: it accepts and dials, calls [`environment::Node`], and carries out what comes back.
//! It decides nothing. The data path has no queue and no hand-off: the task of a connection reads, calls the node, and
//! writes. Controllers, and calls on the control lanes, run on a thread of their own, so that no disk can hold them up.

mod bind;
mod buffers;
mod clock;
mod descriptors;
mod disk;
mod driver;
mod dry_run;
mod locks;
mod read_ahead;
mod text_file;
mod tls_rules;

pub use bind::bind_listener;
pub use clock::{OsClock, OsEntropy};
pub use descriptors::raise_open_files_limit;
pub use disk::{OsDisk, OsFile};
pub use driver::{AskLogins, Bound, Driver, DriverSettings, Ended, Hosted, ListenerSpec, NodeTls};
pub use dry_run::DryRunDisk;
pub use peers::{Limits as PeerLimits, NodeLogins};
pub use server::Limits as ConnectionLimits;
pub use text_file::read_text;
pub use tls_rules::{Admission, TlsRules};
