//! `highwater docs`: generates the settings and metrics references, man pages and shell
//! completions.

use clap::CommandFactory as _;

use super::arguments::DocsCommand;
use super::{Arguments, Failure, output};

pub(super) fn run(command: &DocsCommand) -> Result<(), Failure> {
    match command {
        DocsCommand::Metrics => output::print_text(&metrics::markdown()),
        DocsCommand::Config => output::print_text(&settings::markdown()),
        DocsCommand::Man { directory } => std::fs::create_dir_all(directory)
            .and_then(|()| clap_mangen::generate_to(Arguments::command(), directory))
            .map_err(|error| Failure::failed(format!("{}: {error}", directory.display()))),
        DocsCommand::Completions { shell } => {
            let mut script = Vec::new();
            clap_complete::generate(*shell, &mut Arguments::command(), "highwater", &mut script);
            output::print_text(&String::from_utf8_lossy(&script))
        }
    }
}
