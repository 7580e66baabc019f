//! Arguments of `highwater storage strays`.

use std::path::PathBuf;

use clap::Subcommand;

use super::{Confirmation, SettingSources};

#[derive(Subcommand, Debug)]
pub(crate) enum StraysCommand {
    /// List the -stray directories on this machine. The broker may be running.
    #[command(
        after_help = "Examples:\n  highwater storage strays list -c server.properties\n  \
        highwater storage strays list /var/lib/highwater"
    )]
    List {
        /// The log directories to search.
        #[arg(value_name = "LOG_DIR", required_unless_present = "config")]
        directories: Vec<PathBuf>,
        /// Search the log directories in this properties file.
        #[arg(short, long, value_name = "FILE", conflicts_with = "directories")]
        config: Option<PathBuf>,
        #[command(flatten)]
        sources: SettingSources,
    },
    /// Print the records in a -stray directory, including those of aborted transactions.
    Read {
        /// The -stray directory, or one segment file, such as a .log object from remote storage.
        path: PathBuf,
        /// Output format for each record, with the placeholders of the consume command.
        #[arg(short, long)]
        format: Option<String>,
    },
    /// Delete -stray directories permanently. The broker may be running.
    Delete {
        /// The -stray directories.
        #[arg(value_name = "PATH", required = true)]
        paths: Vec<PathBuf>,
        #[command(flatten)]
        confirmation: Confirmation,
    },
}
