//! The production environment: files, sockets, clocks, threads and the object store.
//!
//! [`Driver`] runs the nodes of a process. It accepts and opens connections, calls
//! [`environment::Node`] and executes the outputs, but makes no decisions itself.
//!
//! There is no request queue: a connection's task reads a request, calls the node and writes the
//! response. Controllers and calls on control lanes run on a separate thread, so that a slow disk
//! cannot delay them.

mod bind;
mod buffers;
mod clock;
mod data_threads;
mod descriptors;
mod disk;
mod driver;
mod dry_run;
mod locks;
mod read_ahead;
mod reloadable_tls;
mod store;
mod text_file;

pub use bind::bind_listener;
pub use clock::{OsClock, OsEntropy};
pub use descriptors::raise_open_files_limit;
pub use disk::{OsDisk, OsFile};
pub use driver::{
    BoundListener, CredentialsProvider, Driver, DriverHandle, DriverSettings, ExitReason,
    HostedNodeSpec, ListenerSpec, NodeTls,
};
pub use dry_run::DryRunDisk;
pub use peers::{Limits as PeerLimits, NodeCredentials};
pub use reloadable_tls::{Admission, ReloadableTls};
pub use server::Limits as ConnectionLimits;
pub use store::OsStore;
pub use text_file::read_text;
