//! `highwater console`: serves the web console on loopback, for any cluster.
//!
//! The console acts with the credentials of `--command-config`. Other users of this machine can
//! reach a loopback port, so a browser has to present the secret from the printed link.

use std::net::{Ipv4Addr, TcpListener};
use std::thread;
use std::time::Duration;

use client::{ClientError, Cluster, Options};
use console::{Config, Console, Login};
use serde_json::json;
use views::command::CommandTarget;

use super::arguments::ConsoleCommand;
use super::connection::{Target, resolve_target};
use super::output::{Output, print_text, print_warning};
use super::signals::{StopSignal, watch_enter_key};
use super::{Arguments, Failure};
use crate::server::wiring::bind_error_message;

const DEFAULT_PORT: u16 = 9080;
/// Timeout for the connection test at startup.
const CONNECT_TIMEOUT: Duration = Duration::from_secs(2);
/// Interval between checks for signals and input.
const POLL_INTERVAL: Duration = Duration::from_millis(50);

pub(super) fn run(
    command: &ConsoleCommand,
    arguments: &Arguments,
    output: &Output,
) -> Result<(), Failure> {
    let stop = StopSignal::listen();
    let Target {
        options, commands, ..
    } = resolve_target(arguments, CONNECT_TIMEOUT)?;
    let listener = command.port.map(|port| bind(port, "--port")).transpose()?;
    match Cluster::connect(options.clone()) {
        Ok(_) => {}
        Err(error @ ClientError::AuthenticationFailed { .. }) => return Err(error.into()),
        // The console is also useful for watching a cluster recover.
        Err(error) => print_warning(&error.to_string()),
    }
    let bootstrap = options.bootstrap.clone();
    let config = Config {
        read_only: command.read_only,
        ..local_config(options, commands, Login::Link)
    };
    let console = start(listener, config)?;
    print_link(&console, &bootstrap, output)?;
    let presses = watch_enter_key();
    while !stop.is_requested() {
        if presses.try_recv().is_ok() {
            print_link(&console, &bootstrap, output)?;
        }
        thread::sleep(POLL_INTERVAL);
    }
    Ok(())
}

/// Prints a new single-use link. In JSON format, each link is one line.
fn print_link(console: &Console, bootstrap: &str, output: &Output) -> Result<(), Failure> {
    let link = console.link();
    if output.is_json() {
        let details = json!({
            "bootstrap_servers": bootstrap,
            "console": format!("http://{}/", console.address()),
            "link": link,
            "process": std::process::id(),
        });
        return print_text(&format!("{details}\n"));
    }
    print_text(&format!(
        "Web console for {bootstrap}:\n\n  {link}\n\nThe link works once. Enter prints a new \
         link, and Ctrl-C stops the console.\n"
    ))
}

/// Binds the loopback port that the command-line `option` specifies.
pub(super) fn bind(port: u16, option: &str) -> Result<TcpListener, Failure> {
    TcpListener::bind((Ipv4Addr::LOCALHOST, port)).map_err(|error| {
        let address = format!("{}:{port}", Ipv4Addr::LOCALHOST);
        Failure::failed(bind_error_message(option, &address, &error))
    })
}

/// Returns the configuration of a console that only this machine can reach.
pub(super) fn local_config(options: Options, target: CommandTarget, login: Login) -> Config {
    Config {
        client: Box::new(move || options.clone()),
        target,
        login,
        tls: None,
        hosts: Vec::new(),
        url: None,
        read_only: false,
        policy: None,
    }
}

/// Starts the console. Without a listener, it uses the default port or else a free one.
pub(super) fn start(listener: Option<TcpListener>, config: Config) -> Result<Console, Failure> {
    let bind = |port| TcpListener::bind((Ipv4Addr::LOCALHOST, port));
    listener
        .map_or_else(|| bind(DEFAULT_PORT).or_else(|_| bind(0)), Ok)
        .and_then(|listener| Console::start(listener, config))
        .map_err(|error| Failure::failed(format!("cannot start the web console: {error}")))
}
