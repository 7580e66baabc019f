//! Generates `docs/commands.md` from the argument definitions, and checks that it and the other
//! reference pages are up to date.
//!
//! Usage lines are in `text` blocks, because the tests of the manual execute `sh` blocks.

use std::fs;

use clap::builder::PossibleValue;
use clap::{Arg, ArgAction, Command, CommandFactory as _};

use super::Arguments;

const DOCS: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../../docs");

fn render_page() -> String {
    let mut root = Arguments::command().disable_help_subcommand(true);
    root.build();
    let links = subcommands(&root).map(|command| format!("[{0}](#{0})", command.get_name()));
    let mut blocks = vec![
        "# Commands".to_owned(),
        "Generated from the command definitions by `cargo xtask fix`. Run a command with `--help` \
         for examples."
            .to_owned(),
        links.collect::<Vec<_>>().join(", "),
        help_notes(&root).unwrap_or_default(),
        "## Global options".to_owned(),
    ];
    blocks.extend(render_table(root.get_arguments()));
    for command in subcommands(&root) {
        add_section(&mut blocks, command, "##");
    }
    blocks.join("\n\n") + "\n"
}

fn subcommands(command: &Command) -> impl Iterator<Item = &Command> {
    command.get_subcommands().filter(|it| !it.is_hide_set())
}

fn add_section(blocks: &mut Vec<String>, command: &Command, heading: &str) {
    let name = command.get_bin_name().expect("the command is built");
    let name = name.trim_start_matches("highwater ");
    blocks.push(format!("{heading} {name}"));
    blocks.extend(command.get_about().map(|about| format!("{about}.")));
    let usage = (!command.has_subcommands()).then(|| {
        let usage = command.clone().render_usage().to_string();
        usage.trim_start_matches("Usage: ").to_owned()
    });
    let text: Vec<String> = usage.into_iter().chain(help_notes(command)).collect();
    if !text.is_empty() {
        blocks.push(format!("```text\n{}\n```", text.join("\n\n")));
    }
    let arguments = command.get_arguments();
    blocks.extend(render_table(arguments.filter(|it| !it.is_global_set())));
    for subcommand in subcommands(command) {
        add_section(blocks, subcommand, "###");
    }
}

/// Returns the text that the help prints after the options, without the examples.
fn help_notes(command: &Command) -> Option<String> {
    let text = command.get_after_help()?.to_string();
    let notes = text.split("Examples:").next()?.trim_end();
    (!notes.is_empty()).then(|| notes.to_owned())
}

fn render_table<'a>(arguments: impl Iterator<Item = &'a Arg>) -> Option<String> {
    let rows: Vec<String> = arguments
        .filter(|argument| !argument.is_hide_set())
        .filter(|argument| !matches!(argument.get_action(), ArgAction::Help | ArgAction::Version))
        .map(render_row)
        .collect();
    let header = "| argument | description |\n|---|---|";
    (!rows.is_empty()).then(|| format!("{header}\n{}", rows.join("\n")))
}

fn render_row(argument: &Arg) -> String {
    let short = argument.get_short().map(|short| format!("-{short}, "));
    let help = argument.get_help().expect("every argument has help");
    let mut description = format!("{help}.");
    if argument.get_action().takes_values() {
        let values: Vec<String> = argument
            .get_possible_values()
            .iter()
            .map(render_value)
            .collect();
        if !values.is_empty() {
            description += &format!(" Values: {}.", values.join(", "));
        }
        if let Some(default) = argument.get_default_values().first() {
            description += &format!(" Defaults to `{}`.", default.display());
        }
    }
    for alias in argument.get_visible_aliases().unwrap_or_default() {
        description += &format!(" Alias: `--{alias}`.");
    }
    let short = short.unwrap_or_default();
    format!("| `{short}{argument}` | {description} |")
}

fn render_value(value: &PossibleValue) -> String {
    format!("`{}`", value.get_name())
}

#[test]
fn reference_is_up_to_date() {
    for (name, page) in [
        ("commands.md", render_page()),
        ("CONFIG.md", settings::markdown()),
        ("METRICS.md", metrics::markdown()),
    ] {
        let path = format!("{DOCS}/{name}");
        if std::env::var_os("UPDATE_GOLDEN").is_some_and(|value| !value.is_empty()) {
            fs::write(&path, &page).unwrap();
        }
        assert!(
            fs::read_to_string(&path).unwrap_or_default() == page,
            "docs/{name} is out of date: run `cargo xtask fix`"
        );
    }
}
