//! Commands that are suggested to users.
//!
//! A message suggests a command in backticks, without connection options, because its author (often
//! a broker) does not know how the user connects. Pasted like that, the command would act on
//! `localhost:9092`, so the command line and the console add the options when they display it.

use std::path::{self, Path};

use types::is_unsafe_in_log;

/// Commands that are suggested without connection options. `console` is among them because messages
/// refer to a console that is already running, or that needs other credentials.
const LOCAL_COMMANDS: [&str; 10] = [
    "cluster export-zookeeper",
    "cluster import-zookeeper",
    "cluster migrate-to-quorum",
    "cluster recover-quorum",
    "config check",
    "console",
    "dev",
    "docs",
    "server",
    "storage",
];

/// The cluster that suggested commands must connect to.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct CommandTarget {
    bootstrap: String,
    prefix: String,
}

impl CommandTarget {
    pub fn new(bootstrap: &str, command_config: Option<&Path>) -> Self {
        let mut prefix = format!("highwater -b {}", quote(bootstrap));
        if let Some(file) = command_config {
            // The command may be pasted in another directory.
            let file = path::absolute(file).unwrap_or_else(|_| file.to_owned());
            let descriptors = ["/dev/fd", "/dev/stdin", "/proc/self/fd"];
            let name = match descriptors.iter().any(|it| file.starts_with(it)) {
                // The next command does not inherit this one's pipe.
                true => "FILE".into(),
                false => file.to_string_lossy(),
            };
            prefix = format!("{prefix} --command-config {}", quote(&name));
        }
        Self {
            bootstrap: bootstrap.to_owned(),
            prefix,
        }
    }

    pub fn bootstrap(&self) -> &str {
        &self.bootstrap
    }

    /// Returns the program name, followed by the connection options.
    pub fn prefix(&self) -> &str {
        &self.prefix
    }

    /// Adds the connection options if `text` starts with a command that needs them.
    pub fn apply_to_command(&self, text: &str) -> String {
        let needs_options = |words: &&str| {
            !words.starts_with('-') && !LOCAL_COMMANDS.iter().any(|it| words.starts_with(it))
        };
        match text.strip_prefix("highwater ").filter(needs_options) {
            Some(words) => format!("{} {words}", self.prefix),
            None => text.to_owned(),
        }
    }

    /// Adds the connection options to each command that follows a backtick.
    pub fn apply_to_message(&self, message: &str) -> String {
        let mut parts = message.split('`');
        let first = parts.next().unwrap_or_default().to_owned();
        parts.fold(first, |text, part| {
            text + "`" + &self.apply_to_command(part)
        })
    }
}

/// Returns whether a character must be escaped so that a reader can see it.
pub fn is_invisible(character: char) -> bool {
    is_unsafe_in_log(character)
        || matches!(character, '\u{200b}' | '\u{200e}' | '\u{200f}' | '\u{feff}')
}

/// Quotes one word for a shell.
pub fn quote(word: &str) -> String {
    let is_plain = |c: char| c.is_ascii_alphanumeric() || "._-:,/@=".contains(c);
    if word.contains(is_invisible) || word.contains('\\') {
        let escape = |byte: u8| match is_plain(byte.into()) {
            true => char::from(byte).to_string(),
            false => format!("\\{byte:03o}"),
        };
        format!("$'{}'", word.bytes().map(escape).collect::<String>())
    } else if !word.is_empty() && word.chars().all(is_plain) {
        word.to_owned()
    } else {
        format!("'{}'", word.replace('\'', r"'\''"))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_suggested_command_gets_quoted_options() {
        let target = CommandTarget::new("[::1]:1", Some(Path::new("/a b")));
        let prefix = "highwater -b '[::1]:1' --command-config '/a b'";
        assert_eq!(
            target.apply_to_message("a`b: `highwater group list`, `highwater group delete -- -a`"),
            format!("a`b: `{prefix} group list`, `{prefix} group delete -- -a`")
        );
    }

    #[test]
    fn piped_client_file_becomes_placeholder() {
        let target = CommandTarget::new("a:1", Some(Path::new("/dev/fd/63")));
        assert_eq!(target.prefix(), "highwater -b a:1 --command-config FILE");
    }

    #[test]
    fn local_commands_and_other_text_are_unchanged() {
        let text = "highwater a `highwater config check` `highwater.a` `highwater -b b:2 explain`";
        assert_eq!(CommandTarget::new("a:1", None).apply_to_message(text), text);
    }
}
