//! Asks for confirmation before a destructive command, if a person is at the terminal.

use std::fs;
use std::io::{self, BufRead as _, IsTerminal as _, Write as _};

use client::Cluster;

use super::Failure;
use super::output::with_target;

/// Maximum number of detail lines in a prompt.
const DETAILS_MAX: usize = 20;

/// A question, and a description of what will be lost.
#[derive(Debug)]
pub(crate) struct Prompt {
    question: String,
    details: Vec<String>,
    /// The text that the user must type instead of `y`.
    phrase: Option<String>,
}

impl Prompt {
    pub(crate) fn new(question: impl Into<String>) -> Self {
        Self {
            question: question.into(),
            details: Vec::new(),
            phrase: None,
        }
    }

    pub(crate) fn detail(self, line: impl Into<String>) -> Self {
        self.details([line.into()])
    }

    pub(crate) fn details(mut self, lines: impl IntoIterator<Item = String>) -> Self {
        self.details.extend(lines);
        self
    }

    /// Requires the user to type `phrase`.
    pub(crate) fn require_phrase(mut self, phrase: String) -> Self {
        self.phrase = Some(phrase);
        self
    }

    fn format(&self, heading: &str) -> String {
        let mut text = format!("{heading}:\n");
        for line in self.details.iter().take(DETAILS_MAX) {
            text.push_str(&format!("  {line}\n"));
        }
        if let Some(omitted @ 1..) = self.details.len().checked_sub(DETAILS_MAX) {
            text.push_str(&format!("  and {omitted} more; --dry-run lists all\n"));
        }
        let question = &self.question;
        match &self.phrase {
            Some(phrase) => format!("{text}{question} Type {phrase} to confirm: "),
            None => format!("{text}{question} [y/N] "),
        }
    }

    fn accepts(&self, answer: &str) -> bool {
        let answer = answer.trim();
        match &self.phrase {
            Some(phrase) => answer == phrase,
            None => answer.eq_ignore_ascii_case("y") || answer.eq_ignore_ascii_case("yes"),
        }
    }
}

/// Shows the prompt that `build` returns, and fails unless the user confirms it. `build` returns
/// `None` if there is nothing to lose.
///
/// `build` runs only if `yes` is false and the command was typed into an interactive shell, so
/// scripts send no additional requests and need no additional permissions.
pub(crate) fn ask(
    cluster: &mut Cluster,
    yes: bool,
    build: impl FnOnce(&mut Cluster) -> Result<Option<Prompt>, Failure>,
) -> Result<(), Failure> {
    if yes || !is_interactive() {
        return Ok(());
    }
    let Some(prompt) = build(cluster)? else {
        return Ok(());
    };
    let heading = format!(
        "In cluster {} at {}",
        cluster.cluster_id(),
        cluster.bootstrap_addresses()
    );
    show(&prompt, &heading)
}

/// Like [`ask`], for a command that changes local files.
pub(crate) fn ask_locally(yes: bool, prompt: &Prompt) -> Result<(), Failure> {
    match yes || !is_interactive() {
        true => Ok(()),
        false => show(prompt, "On this machine"),
    }
}

fn show(prompt: &Prompt, heading: &str) -> Result<(), Failure> {
    write!(io::stderr(), "{}", with_target(&prompt.format(heading)))?;
    let mut answer = String::new();
    if io::stdin().lock().read_line(&mut answer)? == 0 {
        writeln!(io::stderr())?;
    }
    match prompt.accepts(&answer) {
        true => Ok(()),
        false => Err(Failure::failed("not confirmed; nothing was changed")),
    }
}

/// Returns true if an interactive shell started this process directly, without redirections.
///
/// A script inherits the terminal, so the streams alone do not show that a person is present.
fn is_interactive() -> bool {
    let has_terminal =
        io::stdin().is_terminal() && io::stdout().is_terminal() && io::stderr().is_terminal();
    // An interactive shell creates a process group for each command, and a script does not.
    // `ssh -t` and container engines create a whole session.
    let is_job = fs::read_to_string("/proc/self/stat").is_ok_and(|it| leads_only_its_group(&it));
    // `sudo` and scripts with `set -m` create process groups too.
    let parent = fs::read(format!(
        "/proc/{}/cmdline",
        std::os::unix::process::parent_id()
    ));
    let has_script = parent.is_ok_and(|it| has_operand(&String::from_utf8_lossy(&it)));
    has_terminal && is_job && !has_script
}

/// Returns whether the process with this `/proc/PID/stat` leads its group, but not its session.
/// A leader outside the PID namespace has the ID 0, which rustix's `getpgrp` does not allow for.
fn leads_only_its_group(stat: &str) -> bool {
    let process = stat.split(' ').next();
    let after_name = stat.rsplit(") ").next().unwrap_or_default();
    let mut fields = after_name.split(' ').skip(2);
    let (group, session) = (fields.next(), fields.next());
    group == process && session != process
}

/// Returns true if a NUL-separated command line names a script or a command to run.
fn has_operand(command_line: &str) -> bool {
    let arguments = command_line.split_terminator('\0');
    let mut pairs = arguments.clone().zip(arguments.skip(1));
    pairs.any(|(previous, argument)| {
        !argument.starts_with('-') && !matches!(previous, "--init-file" | "--rcfile")
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn group_and_session_leaders_may_be_outside_pid_namespace() {
        assert!(leads_only_its_group("7 (a) b) R 1 7 0 34816"));
        assert!(!leads_only_its_group("7 (highwater) R 1 0 0 34816"));
        assert!(!leads_only_its_group("7 (highwater) R 1 7 7 34816"));
    }

    #[test]
    fn shell_options_are_not_operands() {
        assert!(!has_operand("-bash\0") && !has_operand("bash\0--rcfile\0rc\0-i\0"));
        assert!(has_operand("bash\0-m\0run.sh\0") && has_operand("sudo\0highwater\0"));
    }

    #[test]
    fn only_explicit_yes_confirms() {
        let prompt = Prompt::new("Delete?");
        assert!(["y\n", "YES\r\n"].iter().all(|it| prompt.accepts(it)));
        assert!(
            !["", "\n", "n\n", "yes no\n"]
                .iter()
                .any(|it| prompt.accepts(it))
        );
    }

    #[test]
    fn required_phrase_replaces_yes() {
        let prompt = Prompt::new("Delete?").require_phrase("orders".to_owned());
        assert!(prompt.accepts("orders\n") && !prompt.accepts("y\n"));
    }

    #[test]
    fn long_list_of_details_is_truncated() {
        let prompt = Prompt::new("Delete?").details((1..=23).map(|it| it.to_string()));
        let text = prompt.format("a");
        assert!(text.ends_with("  20\n  and 3 more; --dry-run lists all\nDelete? [y/N] "));
    }
}
