//! `highwater dev`: runs a local development cluster. Each broker is a separate process, so the
//! user can kill one and watch the failover.

mod layout;
mod nodes;
mod secure;
mod temporary;
mod zookeeper;

use std::fmt::Write as _;
use std::io::{self, BufRead as _, IsTerminal as _, Write as _};
use std::sync::mpsc::{Receiver, channel};
use std::thread;
use std::time::{Duration, Instant};

use super::Failure;
use super::arguments::DevCommand;
use super::command_config::{self, ClientSecurity};
use super::connection::{COMMAND_CONFIG_VARIABLE, variable};
use super::output::{self, Output};
use super::signals::StopSignal;
use client::{Cluster, Options};
use layout::Layout;
use nodes::{Nodes, RunningBroker};
use serde_json::{Value, json};
use zookeeper::Zookeeper;

/// Timeout for all brokers to become ready.
const STARTUP_TIMEOUT: Duration = Duration::from_secs(15);
/// Interval between checks for signals, input and exited brokers.
const POLL_INTERVAL: Duration = Duration::from_millis(50);
const STARTUP_POLL_INTERVAL: Duration = Duration::from_millis(5);

pub(crate) fn run(command: &DevCommand, output: &Output) -> Result<(), Failure> {
    let stop = StopSignal::listen();
    let layout = Layout::create(command)?;
    // On error, skip the cleanup, because the message may refer to log files in the directory. The
    // next start removes it.
    run_cluster(command, &layout, &stop, output)?;
    layout.clean_up();
    Ok(())
}

fn run_cluster(
    command: &DevCommand,
    layout: &Layout,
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
            let text = match output.is_json() {
                true => format!("{}\n", as_json(layout, &nodes, zookeeper.as_ref())),
                false => startup_message(layout, &nodes, zookeeper.as_ref()),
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

/// Waits until all brokers are ready. Returns `false` if the user interrupts the wait.
fn wait_until_ready(
    layout: &Layout,
    nodes: &mut Nodes,
    stop: &StopSignal,
) -> Result<bool, Failure> {
    let deadline = Instant::now() + STARTUP_TIMEOUT;
    let bootstrap = layout.bootstrap();
    let client = layout.secure.as_ref().map(|secure| &*secure.client);
    let security = client
        .map(|file| command_config::read(file, "client properties"))
        .transpose()?;
    let ClientSecurity { encryption, login } = security.unwrap_or_default();
    loop {
        if stop.is_requested() {
            return Ok(false);
        }
        if let Some(exited) = nodes.take_exited().first() {
            return Err(nodes.startup_failure(exited));
        }
        let cluster = Cluster::connect(Options {
            bootstrap: bootstrap.clone(),
            client_id: "highwater".to_owned(),
            timeout: POLL_INTERVAL,
            tls_config: encryption.clone(),
            sasl_credentials: login.clone(),
        });
        match cluster {
            Ok(cluster) if cluster.brokers().count() >= nodes.count() => return Ok(true),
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

/// Returns a channel that receives a message for each line of standard input.
fn watch_enter_key() -> Receiver<()> {
    let (sender, receiver) = channel();
    thread::spawn(move || {
        for line in io::stdin().lock().lines() {
            if line.is_err() || sender.send(()).is_err() {
                break;
            }
        }
    });
    receiver
}

/// Returns the connection details for scripts.
fn as_json(layout: &Layout, nodes: &Nodes, zookeeper: Option<&Zookeeper>) -> Value {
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
        "zookeeper": zookeeper.map(Zookeeper::as_json),
        "process": std::process::id(),
        "directory": layout.directory(),
        "kept": layout.keeps_data(),
    })
}

/// Returns the options that direct a command to this cluster, even if the environment variables
/// name another one.
fn connection_options(layout: &Layout) -> String {
    let command_config = match &layout.secure {
        Some(secure) => format!(" --command-config {}", secure.client.display()),
        None if variable(COMMAND_CONFIG_VARIABLE).is_some() => {
            " --command-config /dev/null".to_owned()
        }
        None => String::new(),
    };
    format!(" -b {}{command_config}", layout.bootstrap())
}

fn startup_message(layout: &Layout, nodes: &Nodes, zookeeper: Option<&Zookeeper>) -> String {
    let option = connection_options(layout);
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
    if let Some(secure) = &layout.secure {
        let client = secure.client.display();
        let _ = writeln!(text, "  clients authenticate with the settings in {client}");
    }
    let _ = write!(
        text,
        "\nData and logs are in {}, {kept}. Ctrl-C stops everything.\n\nTry, in another \
         terminal:\n  seq 1000 | highwater{option} produce numbers\n  highwater{option} topic \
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
        "  highwater{option} consume numbers --from-beginning --exit-at-end"
    );
    text
}
