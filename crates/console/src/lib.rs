//! The web console and the HTTP API.
//!
//! The console is a Kafka client that uses each user's own credentials. It has no privileges and no
//! access to a broker's state, so ACLs, quotas and the audit log apply as for any other client.
//!
//! A request passes through these modules:
//!
//! 1. `http` accepts the connection, enforces the limits and rejects cross-site requests.
//! 2. `login` finds the user's `account`, which owns their Kafka clients and cached results.
//! 3. A handler from the table in `routes` runs on a worker thread. It gets a view from the `views`
//!    crate, and returns it as JSON or renders it with the components in `ui`.
//!
//! The handlers are in `pages`. All pages are at the top level and link to each other with relative
//! URLs, so they work behind any path prefix.

mod account;
mod change;
mod config;
mod context;
mod error;
mod fields;
mod http;
mod login;
mod names;
mod openapi;
mod pages;
mod routes;
mod ui;

use std::net::{SocketAddr, TcpListener};
use std::sync::Arc;
use std::{io, thread};

pub use config::{AccessPolicy, Config, Login, PublicUrl};
pub use routes::{RouteInfo, routes};

/// A running console.
pub struct Console {
    server: Arc<http::Server>,
}

impl Console {
    /// Serves the console on its own threads until the process exits. It connects to the cluster
    /// only while it has users.
    pub fn start(listener: TcpListener, config: Config) -> io::Result<Self> {
        ui::target::set(&config.target);
        let mut builder = tokio::runtime::Builder::new_current_thread();
        let runtime = builder.thread_name("console-worker").enable_all().build()?;
        let server = Arc::new(http::Server::new(config, listener.local_addr()?));
        listener.set_nonblocking(true)?;
        let listener = runtime.block_on(async { tokio::net::TcpListener::from_std(listener) })?;
        let serve = http::serve(listener, Arc::clone(&server));
        thread::Builder::new()
            .name("console".to_owned())
            .spawn(move || runtime.block_on(serve))?;
        Ok(Self { server })
    }

    pub fn address(&self) -> SocketAddr {
        self.server.address
    }

    /// Returns the console's URL. With [`Login::Link`], it contains a new single-use secret, which
    /// replaces the previous one.
    pub fn link(&self) -> String {
        let config = &self.server.config;
        let base = match &config.url {
            Some(url) => url.to_string(),
            None => format!("{}://{}/", config.scheme(), self.address()),
        };
        match config.login {
            Login::Link => format!(
                "{base}login?secret={}",
                self.server.logins.new_link_secret()
            ),
            Login::None | Login::Sasl(_) => base,
        }
    }
}
