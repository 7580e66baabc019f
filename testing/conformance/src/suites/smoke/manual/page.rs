//! Parses a manual page into commands to run, their expected output, and commands that only need to
//! exist.

use std::ops::Range;

/// An action and its position in the page.
#[derive(PartialEq, Eq, Debug)]
pub(super) struct Step {
    /// One-based line number.
    pub line: usize,
    pub action: Action,
}

#[derive(PartialEq, Eq, Debug)]
pub(super) enum Action {
    /// Commands to run in order. The last must exit with `code`, and the others with 0.
    Run {
        commands: Vec<String>,
        code: i32,
        expected_output: Option<ExpectedOutput>,
    },
    /// Setup commands from an HTML comment, which readers do not see.
    Prepare(Vec<String>),
    /// A command that is not run, but that must exist with all its options.
    Exists(String),
    /// A file that later commands use.
    File { name: String, text: String },
    /// Switches to a Kafka cluster for the rest of the page. Requires Java.
    Cluster(String),
    /// Syntax that the runner does not understand.
    Mistake(String),
}

/// A command's output as shown in the page.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) struct ExpectedOutput {
    /// Zero-based line range.
    pub lines: Range<usize>,
    /// Number of leading spaces on each line.
    pub indent: usize,
    pub text: String,
}

/// A fenced code block.
struct Block<'a> {
    /// Zero-based number of the first line inside the fence.
    first_line: usize,
    indent: usize,
    language: &'a str,
    lines: Vec<&'a str>,
}

/// Directives from the comments before a block.
#[derive(Default)]
struct Directives {
    exit_code: i32,
    is_not_run: bool,
}

pub(super) fn parse_steps(page: &str) -> Vec<Step> {
    let lines: Vec<&str> = page.lines().collect();
    let mut steps = Vec::new();
    let mut directives = Directives::default();
    let mut prose = Vec::new();
    let mut at = 0;
    while let Some(line) = lines.get(at) {
        let start = at;
        let text = line.trim_start();
        if let Some(language) = text.strip_prefix("```") {
            let indent = line.len() - text.len();
            let inside = lines.iter().skip(at + 1);
            let inside = inside.take_while(|line| line.trim() != "```");
            let inside: Vec<&str> = inside
                .map(|line| line.get(indent..).unwrap_or_default())
                .collect();
            at += inside.len() + 2;
            let block = Block {
                first_line: start + 1,
                indent,
                language,
                lines: inside,
            };
            add_block(&mut steps, &block, &std::mem::take(&mut directives));
        } else if text.starts_with("<!--") {
            let inside = lines.iter().skip(at);
            let count = inside.take_while(|line| !line.contains("-->")).count() + 1;
            at += count;
            let comment = lines.get(start..at.min(lines.len())).unwrap_or_default();
            add_comment(&mut steps, start + 1, &comment.join("\n"), &mut directives);
        } else {
            prose.push((start + 1, *line));
            at += 1;
        }
    }
    steps.extend(inline_commands(&prose));
    steps
}

fn add_block(steps: &mut Vec<Step>, block: &Block<'_>, directives: &Directives) {
    let line = block.first_line + 1;
    let mut add = |action| steps.push(Step { line, action });
    let commands = split_commands(&block.lines);
    let uses_highwater = commands
        .iter()
        .any(|command| highwater_invocation(command).is_some());
    let runs = uses_highwater || commands.iter().any(|command| needs_java(command));
    match block.language {
        "text" => {
            if let Some(Step {
                action:
                    Action::Run {
                        expected_output: shown,
                        ..
                    },
                ..
            }) = steps.last_mut()
            {
                *shown = Some(ExpectedOutput {
                    lines: block.first_line..block.first_line + block.lines.len(),
                    indent: block.indent,
                    text: block.lines.join("\n"),
                });
            }
        }
        _ if uses_highwater
            && (directives.is_not_run || commands.iter().any(|it| changes_machine(it))) =>
        {
            for command in commands
                .iter()
                .filter_map(|command| highwater_invocation(command))
            {
                add(Action::Exists(command.to_owned()));
            }
        }
        "" | "sh" if runs => add(Action::Run {
            commands,
            code: directives.exit_code,
            expected_output: None,
        }),
        _ if uses_highwater => add(Action::Mistake(
            "a block with highwater commands begins with ```sh, one with their output with ```text"
                .to_owned(),
        )),
        _ => {
            let name = block.lines.first().and_then(|line| line.strip_prefix("# "));
            if let Some(name) = name.filter(|name| name.ends_with(".properties")) {
                add(Action::File {
                    name: name.rsplit('/').next().unwrap_or(name).to_owned(),
                    text: block.lines.join("\n") + "\n",
                });
            }
        }
    }
}

fn add_comment(steps: &mut Vec<Step>, line: usize, comment: &str, directives: &mut Directives) {
    let text = comment.trim().trim_start_matches("<!--");
    let text = text.trim_end_matches("-->").trim();
    let mut add = |action| steps.push(Step { line, action });
    let (word, rest) = text.split_once(':').unwrap_or((text, ""));
    match word {
        "run" => add(Action::Prepare(split_commands(
            &rest.lines().collect::<Vec<_>>(),
        ))),
        "exit code" => match rest.trim().parse() {
            Ok(code) => directives.exit_code = code,
            Err(_) => add(Action::Mistake(format!("{rest} is not an exit code"))),
        },
        "cluster" => add(Action::Cluster(rest.trim().to_owned())),
        "not run" if !rest.trim().is_empty() => directives.is_not_run = true,
        _ => add(Action::Mistake(format!(
            "unknown comment `{word}`: there are `run: COMMANDS`, `exit code: N`, `cluster: KIND` \
             and `not run: REASON`"
        ))),
    }
}

/// Splits lines into commands, dropping comments and joining backslash continuations.
fn split_commands(lines: &[&str]) -> Vec<String> {
    let mut commands = Vec::new();
    let mut continued = String::new();
    for line in lines.iter().map(|line| line.trim()) {
        match line.strip_suffix('\\') {
            Some(part) => continued.push_str(part),
            None => {
                let command = std::mem::take(&mut continued) + line;
                if !command.is_empty() && !command.starts_with('#') {
                    commands.push(command);
                }
            }
        }
    }
    commands
}

/// Returns whether a command changes anything outside its working directory.
fn changes_machine(command: &str) -> bool {
    let mut words = command.split_whitespace();
    words.any(|word| word == "sudo") || command.contains("> /")
}

/// Returns whether a command is one of Kafka's scripts.
pub(super) fn needs_java(command: &str) -> bool {
    command.starts_with("kafka-")
}

/// Returns the `highwater` invocation in a shell command, without any output redirection.
pub(super) fn highwater_invocation(command: &str) -> Option<&str> {
    let parts = command.split_inclusive(['|', ';', '&']);
    let mut parts = parts.map(|part| part.trim_matches(['|', ';', '&', ' ']));
    let part = parts.find_map(|part| {
        let part = part.strip_prefix("sudo ").unwrap_or(part);
        part.starts_with("highwater ").then_some(part)
    })?;
    let part = part.split(" #").next().unwrap_or(part);
    let part = part.split(" >").next().unwrap_or(part);
    Some(part.trim_end())
}

/// Returns the metric names in a page with their line numbers.
pub(super) fn metrics(page: &str) -> Vec<(usize, &str)> {
    let is_letter = |letter: char| letter.is_ascii_alphanumeric() || matches!(letter, '_' | '.');
    let is_metric = |word: &&str| word.starts_with("kafka_") || word.starts_with("highwater_");
    let mut names = Vec::new();
    for (number, line) in (1..).zip(page.lines()) {
        let words = line.split(|letter| !is_letter(letter));
        let words = words.map(|word| word.trim_end_matches('.'));
        names.extend(words.filter(is_metric).map(|word| (number, word)));
    }
    names
}

/// Returns the inline commands in backquotes, which may span lines.
fn inline_commands(prose: &[(usize, &str)]) -> Vec<Step> {
    let mut steps = Vec::new();
    let mut inside: Option<(usize, String)> = None;
    for (line, text) in prose {
        // Inline code does not continue across a blank line or table rows.
        if text.trim().is_empty() || text.starts_with('|') {
            inside = None;
        }
        for (index, part) in text.split('`').enumerate() {
            if index > 0 {
                inside = match inside.take() {
                    None => Some((*line, String::new())),
                    Some((line, code)) => {
                        if code.starts_with("highwater ") {
                            let action = Action::Exists(code);
                            steps.push(Step { line, action });
                        }
                        None
                    }
                };
            }
            if let Some((_, code)) = &mut inside {
                if index == 0 {
                    code.push(' ');
                }
                code.push_str(part.trim());
            }
        }
    }
    steps
}

#[cfg(test)]
mod tests {
    use super::*;

    fn run(commands: &[&str], code: i32, expected_output: Option<ExpectedOutput>) -> Action {
        Action::Run {
            commands: commands.iter().map(|&command| command.into()).collect(),
            code,
            expected_output,
        }
    }

    #[test]
    fn page_is_parsed_into_steps() {
        let page = "Look at `highwater cluster health`, or `highwater\nexplain`.\n\n<!-- \
                    run:\nhighwater topic create a\n-->\n<!-- exit code: 1 -->\n1. Try\n\n   \
                    ```sh\n   # all of it\n   seq 3 | highwater produce a\n   highwater consume a \
                    \\\n     -e\n   ```\n\n\x20  ```text\n   1\n     2\n   ```\n```\n# \
                    a.properties\nnode.id=1\n```\n";
        let steps = parse_steps(page);
        let action: Vec<&Action> = steps.iter().map(|step| &step.action).collect();
        let expected_output = ExpectedOutput {
            lines: 17..19,
            indent: 3,
            text: "1\n  2".to_owned(),
        };
        assert_eq!(
            action,
            [
                &Action::Prepare(vec!["highwater topic create a".to_owned()]),
                &run(
                    &["seq 3 | highwater produce a", "highwater consume a -e"],
                    1,
                    Some(expected_output)
                ),
                &Action::File {
                    name: "a.properties".to_owned(),
                    text: "# a.properties\nnode.id=1\n".to_owned()
                },
                &Action::Exists("highwater cluster health".to_owned()),
                &Action::Exists("highwater explain".to_owned()),
            ]
        );
        assert_eq!(steps[1].line, 11);
    }

    #[test]
    fn invalid_examples_are_reported_as_mistakes() {
        let count = |page: &str| {
            let is_mistake = |step: &&Step| matches!(step.action, Action::Mistake(_));
            parse_steps(page).iter().filter(is_mistake).count()
        };
        assert_eq!(count("```json\nhighwater topic list\n```\n"), 1);
        assert_eq!(count("```json\nseq 1 | highwater produce a\n```\n"), 1);
        assert_eq!(count("```sh\nhighwater topic list\n```\n"), 0);
        assert_eq!(count("<!-- not run -->\n"), 1);
        assert_eq!(count("<!-- nut run: it needs a disk -->\n"), 1);
    }

    #[test]
    fn metric_names_are_found_in_prose_and_code() {
        let page = "See kafka_a_total. And `.kafka_b`.\n```yaml\nexpr: \
                    sum(highwater_b{c=\"kafka\"}) > 0\n```\n";
        assert_eq!(metrics(page), [(1, "kafka_a_total"), (3, "highwater_b")]);
    }

    #[test]
    fn skipped_commands_are_checked_for_existence() {
        let page =
            "<!-- not run: it needs two machines -->\n```sh\nsudo highwater server a # now\n```\n";
        assert_eq!(
            parse_steps(page)[0].action,
            Action::Exists("highwater server a".into())
        );
        for command in [
            "sudo highwater topic list",
            "highwater topic list > /etc/topics",
        ] {
            let steps = parse_steps(&format!("```sh\n{command}\n```\n"));
            assert_eq!(
                steps[0].action,
                Action::Exists("highwater topic list".into())
            );
        }
    }
}
