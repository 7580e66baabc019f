//! `highwater dev`: runs a local development cluster. Each broker is a separate process, so the
//! user can kill one and watch the failover.

mod layout;
mod nodes;
mod ports;
mod secure;
mod temporary;
mod zookeeper;

use std::fmt::Write as _;
use std::io::{self, IsTerminal as _, Write as _};
use std::net::TcpListener;
use std::path::Path;
use std::thread;
use std::time::{Duration, Instant};

use super::Failure;
use super::arguments::DevCommand;
use super::connection::{COMMAND_CONFIG_VARIABLE, variable};
use super::output::{self, Output};
use super::signals::{StopSignal, watch_enter_key};
use client::{Cluster, Options};
use console::{Console, Login};
use layout::Layout;
use nodes::{Nodes, RunningBroker};
use serde_json::{Value, json};
use views::command::CommandTarget;
use zookeeper::Zookeeper;

/// Timeout for all brokers to become ready.
const STARTUP_TIMEOUT: Duration = Duration::from_secs(60);
/// Timeout for one readiness check, including the TLS and SASL handshakes.
const READINESS_TIMEOUT: Duration = Duration::from_secs(1);
/// Interval between checks for signals, input and exited brokers.
const POLL_INTERVAL: Duration = Duration::from_millis(50);
const STARTUP_POLL_INTERVAL: Duration = Duration::from_millis(5);

pub(crate) fn run(command: &DevCommand, output: &Output) -> Result<(), Failure> {
    let stop = StopSignal::listen();
    // An explicit port is bound first, to fail early. The default port is bound last, so that it
    // is never taken from a broker.
    let console_listener = command
        .console_port
        .map(|port| super::console::bind(port, "--console-port"))
        .transpose()?;
    let layout = Layout::create(command)?;
    // On error, skip the cleanup, because the message may refer to log files in the directory. The
    // next start removes it.
    run_cluster(command, &layout, console_listener, &stop, output)?;
    layout.clean_up();
    Ok(())
}

fn run_cluster(
    command: &DevCommand,
    layout: &Layout,
    console_listener: Option<TcpListener>,
    stop: &StopSignal,
    output: &Output,
) -> Result<(), Failure> {
    let mut zookeeper = None;
    if let Some(port) = layout.zookeeper_port {
        let jars = command.zookeeper_jars.as_deref();
        zookeeper = Zookeeper::start(layout.directory(), port, jars, stop)?;
        if zookeeper.is_none() {
            return Ok(());
        }
    }
    let mut nodes = Nodes::start(layout)?;
    let outcome = wait_until_ready(layout, &mut nodes, stop).and_then(|ready| {
        if ready {
            let console = (!command.no_console)
                .then(|| start_console(layout, console_listener))
                .transpose()?;
            let (zookeeper, console) = (zookeeper.as_ref(), console.as_ref());
            let text = match output.is_json() {
                true => format!("{}\n", as_json(layout, &nodes, zookeeper, console)),
                false => startup_message(layout, &nodes, zookeeper, console),
            };
            // Keep running even if standard output is closed.
            let _ = output::print_text(&text);
            supervise(&mut nodes, stop, output)?;
        }
        Ok(())
    });
    // Data that is about to be deleted needs no graceful shutdown.
    if layout.keeps_data() {
        nodes.shut_down();
    } else {
        nodes.kill();
    }
    outcome
}

/// Serves the console from this process, so that it outlives any broker.
fn start_console(layout: &Layout, listener: Option<TcpListener>) -> Result<Console, Failure> {
    let options = Options {
        sasl_credentials: None,
        ..layout.client_options(STARTUP_TIMEOUT)?
    };
    let login = match layout.secure {
        Some(_) => Login::Sasl(secure::MECHANISMS.to_vec()),
        None => Login::None,
    };
    super::console::start(
        listener,
        super::console::local_config(options, command_target(layout), login),
    )
}

/// Waits until all brokers are ready. Returns `false` if the user interrupts the wait.
fn wait_until_ready(
    layout: &Layout,
    nodes: &mut Nodes,
    stop: &StopSignal,
) -> Result<bool, Failure> {
    let deadline = Instant::now() + STARTUP_TIMEOUT;
    let options = layout.client_options(READINESS_TIMEOUT)?;
    loop {
        if stop.is_requested() {
            return Ok(false);
        }
        if let Some(exited) = nodes.take_exited().first() {
            return Err(nodes.startup_failure(exited));
        }
        let cluster_id = layout.load_cluster_id();
        match cluster_id.map(|_| Cluster::connect(options.clone())) {
            Some(Ok(cluster)) if cluster.brokers().count() >= nodes.count() => return Ok(true),
            _ if Instant::now() >= deadline => {
                let message = format!(
                    "not all brokers were ready within {} s",
                    STARTUP_TIMEOUT.as_secs()
                );
                return Err(Failure::new(
                    super::failure::FAILED,
                    message,
                    format!("Their logs are {}.", layout.log_file_list()),
                ));
            }
            _ => thread::sleep(STARTUP_POLL_INTERVAL),
        }
    }
}

/// Reports brokers that exit, and restarts them when the user presses Enter. Runs until a stop
/// signal.
fn supervise(nodes: &mut Nodes, stop: &StopSignal, output: &Output) -> Result<(), Failure> {
    let notify = |text: String| {
        // In JSON mode, standard output has exactly one line, so notices go to standard error.
        // Write errors are ignored.
        let _ = match output.is_json() {
            true => io::stderr()
                .write_all(text.as_bytes())
                .map_err(Failure::from),
            false => output::print_text(&text),
        };
    };
    let presses = watch_enter_key();
    while !stop.is_requested() {
        for exited in nodes.take_exited() {
            let hint = nodes.restart_hint(&exited, io::stdin().is_terminal());
            notify(format!("\n{exited}. {hint}\n"));
        }
        while presses.try_recv().is_ok() {
            for RunningBroker {
                id,
                process_id: process,
                ..
            } in nodes.restart_exited()?
            {
                notify(format!(
                    "broker {id} is running again, as process {process}\n"
                ));
            }
        }
        thread::sleep(POLL_INTERVAL);
    }
    Ok(())
}

/// Returns the connection details for scripts.
fn as_json(
    layout: &Layout,
    nodes: &Nodes,
    zookeeper: Option<&Zookeeper>,
    console: Option<&Console>,
) -> Value {
    let brokers = nodes.running().map(
        |RunningBroker {
             id,
             port,
             process_id: process,
         }| {
            json!({"id": id, "address": format!("127.0.0.1:{port}"), "process": process})
        },
    );
    json!({
        "bootstrap_servers": layout.bootstrap(),
        "brokers": brokers.collect::<Vec<_>>(),
        "command_config": layout.secure.as_ref().map(|secure| &secure.client),
        "console": console.map(Console::link),
        "zookeeper": zookeeper.map(Zookeeper::as_json),
        "process": std::process::id(),
        "directory": layout.directory(),
        "object_store": layout.tiered_directory(),
        "kept": layout.keeps_data(),
    })
}

/// Returns the options that direct a command to this cluster, even if the environment variables
/// name another one.
fn command_target(layout: &Layout) -> CommandTarget {
    let command_config = match &layout.secure {
        Some(secure) => Some(secure.client.as_path()),
        None => variable(COMMAND_CONFIG_VARIABLE).map(|_| Path::new("/dev/null")),
    };
    CommandTarget::new(&layout.bootstrap(), command_config)
}

fn startup_message(
    layout: &Layout,
    nodes: &Nodes,
    zookeeper: Option<&Zookeeper>,
    console: Option<&Console>,
) -> String {
    let target = command_target(layout);
    let highwater = target.prefix();
    let kept = if layout.keeps_data() {
        "kept"
    } else {
        "deleted on exit"
    };
    let mut text = format!(
        "Highwater is ready: bootstrap.servers={}\n\n",
        layout.bootstrap()
    );
    for RunningBroker {
        id,
        port,
        process_id: process,
    } in nodes.running()
    {
        // Writing to a string does not fail.
        let _ = writeln!(text, "  broker {id}   127.0.0.1:{port}   process {process}");
    }
    if let Some(zookeeper) = zookeeper {
        let _ = writeln!(text, "{}", zookeeper.summary());
    }
    if let Some(store) = layout.tiered_directory() {
        let _ = writeln!(text, "  tiered segments are in {}", store.display());
    }
    if let Some(secure) = &layout.secure {
        let client = secure.client.display();
        let _ = writeln!(text, "  clients authenticate with the settings in {client}");
    }
    if let Some(console) = console {
        let _ = writeln!(text, "\nWeb console: {}", console.link());
        if let Some(files) = &layout.secure {
            let (user, client) = (secure::CLIENT_USER, files.client.display());
            let _ = writeln!(text, "  sign in as {user}, with the password in {client}");
        }
    }
    let _ = write!(
        text,
        "\nData and logs are in {}, {kept}. Ctrl-C stops everything.\n\nTry, in another \
         terminal:\n  seq 1000 | {highwater} produce numbers\n  {highwater} topic \
         describe numbers\n",
        layout.directory().display(),
    );
    if let Some(RunningBroker {
        process_id: process,
        ..
    }) = nodes.running().last()
        && nodes.count() > 1
    {
        let _ = writeln!(text, "  kill -9 {process}");
    }
    let _ = writeln!(
        text,
        "  {highwater} consume numbers --from-beginning --exit-at-end"
    );
    text
}
