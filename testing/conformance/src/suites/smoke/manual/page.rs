//! A page of the manual as its examples: what to run, what it prints, and which commands only have to exist.

use std::ops::Range;

/// One thing that a page asks for.
#[derive(PartialEq, Eq, Debug)]
pub(super) struct Step {
    /// The line of the page, beginning with 1.
    pub line: usize,
    pub what: What,
}

#[derive(PartialEq, Eq, Debug)]
pub(super) enum What {
    /// Commands, one after the other. The last one ends with `code`, the others with 0.
    Run {
        commands: Vec<String>,
        code: i32,
        shown: Option<Shown>,
    },
    /// Commands of a comment, which readers do not see.
    Prepare(Vec<String>),
    /// A command that is not run: it and its options have to exist.
    Exists(String),
    /// A file for the commands below.
    File { name: String, text: String },
    /// The cluster for everything below it is another one, which needs Java.
    Cluster(String),
    /// Something that this runner does not understand.
    Mistake(String),
}

/// What the page says that a command prints.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) struct Shown {
    /// Its lines in the page, beginning with 0.
    pub lines: Range<usize>,
    /// The spaces before each of them.
    pub indent: usize,
    pub text: String,
}

/// A block of code.
struct Block<'a> {
    /// The first line in it, beginning with 0.
    first: usize,
    indent: usize,
    language: &'a str,
    lines: Vec<&'a str>,
}

/// What the comments before a block ask for.
#[derive(Default)]
struct Wishes {
    code: i32,
    is_not_run: bool,
}

/// Reads a page.
pub(super) fn steps(page: &str) -> Vec<Step> {
    let lines: Vec<&str> = page.lines().collect();
    let mut steps = Vec::new();
    let mut wishes = Wishes::default();
    let mut prose = Vec::new();
    let mut at = 0;
    while let Some(line) = lines.get(at) {
        let begun = at;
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
                first: begun + 1,
                indent,
                language,
                lines: inside,
            };
            add_block(&mut steps, &block, &std::mem::take(&mut wishes));
        } else if text.starts_with("<!--") {
            let inside = lines.iter().skip(at);
            let count = inside.take_while(|line| !line.contains("-->")).count() + 1;
            at += count;
            let comment = lines.get(begun..at.min(lines.len())).unwrap_or_default();
            add_comment(&mut steps, begun + 1, &comment.join("\n"), &mut wishes);
        } else {
            prose.push((begun + 1, *line));
            at += 1;
        }
    }
    steps.extend(within_sentences(&prose));
    steps
}

fn add_block(steps: &mut Vec<Step>, block: &Block<'_>, wishes: &Wishes) {
    let line = block.first + 1;
    let mut add = |what| steps.push(Step { line, what });
    let commands = commands(&block.lines);
    let is_ours = commands.iter().any(|command| ours(command).is_some());
    let runs = is_ours || commands.iter().any(|command| needs_java(command));
    match block.language {
        "text" => {
            if let Some(Step {
                what: What::Run { shown, .. },
                ..
            }) = steps.last_mut()
            {
                *shown = Some(Shown {
                    lines: block.first..block.first + block.lines.len(),
                    indent: block.indent,
                    text: block.lines.join("\n"),
                });
            }
        }
        _ if is_ours && (wishes.is_not_run || commands.iter().any(|it| changes_machine(it))) => {
            for command in commands.iter().filter_map(|command| ours(command)) {
                add(What::Exists(command.to_owned()));
            }
        }
        "" | "sh" if runs => add(What::Run {
            commands,
            code: wishes.code,
            shown: None,
        }),
        _ if is_ours => add(What::Mistake(
            "a block with highwater commands begins with ```sh, one with their output with ```text"
                .to_owned(),
        )),
        _ => {
            let name = block.lines.first().and_then(|line| line.strip_prefix("# "));
            if let Some(name) = name.filter(|name| name.ends_with(".properties")) {
                add(What::File {
                    name: name.rsplit('/').next().unwrap_or(name).to_owned(),
                    text: block.lines.join("\n") + "\n",
                });
            }
        }
    }
}

fn add_comment(steps: &mut Vec<Step>, line: usize, comment: &str, wishes: &mut Wishes) {
    let text = comment.trim().trim_start_matches("<!--");
    let text = text.trim_end_matches("-->").trim();
    let mut add = |what| steps.push(Step { line, what });
    let (word, rest) = text.split_once(':').unwrap_or((text, ""));
    match word {
        "run" => add(What::Prepare(commands(&rest.lines().collect::<Vec<_>>()))),
        "exit code" => match rest.trim().parse() {
            Ok(code) => wishes.code = code,
            Err(_) => add(What::Mistake(format!("{rest} is no exit code"))),
        },
        "cluster" => add(What::Cluster(rest.trim().to_owned())),
        "not run" if !rest.trim().is_empty() => wishes.is_not_run = true,
        _ => add(What::Mistake(format!(
            "unknown comment `{word}`: there are `run: COMMANDS`, `exit code: N`, `cluster: KIND` and `not run: REASON`"
        ))),
    }
}

/// The commands of some lines, without comments; one that ends in a backslash goes on in the next line.
fn commands(lines: &[&str]) -> Vec<String> {
    let mut commands = Vec::new();
    let mut begun = String::new();
    for line in lines.iter().map(|line| line.trim()) {
        match line.strip_suffix('\\') {
            Some(part) => begun.push_str(part),
            None => {
                let command = std::mem::take(&mut begun) + line;
                if !command.is_empty() && !command.starts_with('#') {
                    commands.push(command);
                }
            }
        }
    }
    commands
}

/// Whether it changes more than the folder that it runs in.
fn changes_machine(command: &str) -> bool {
    let mut words = command.split_whitespace();
    words.any(|word| word == "sudo") || command.contains("> /")
}

/// Whether it is one of Kafka's own scripts.
pub(super) fn needs_java(command: &str) -> bool {
    command.starts_with("kafka-")
}

/// The part of a shell command that runs Highwater, without the file that it writes to.
pub(super) fn ours(command: &str) -> Option<&str> {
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

/// The names of metrics in a page, with their lines.
pub(super) fn metrics(page: &str) -> Vec<(usize, &str)> {
    let is_letter = |letter: char| letter.is_ascii_alphanumeric() || matches!(letter, '_' | '.');
    let is_metric = |word: &&str| word.starts_with("kafka_") || word.starts_with("highwater_");
    let mut found = Vec::new();
    for (number, line) in (1..).zip(page.lines()) {
        let words = line.split(|letter| !is_letter(letter));
        let words = words.map(|word| word.trim_end_matches('.'));
        found.extend(words.filter(is_metric).map(|word| (number, word)));
    }
    found
}

/// Commands in backquotes, which may begin in one line and end in the next.
fn within_sentences(prose: &[(usize, &str)]) -> Vec<Step> {
    let mut steps = Vec::new();
    let mut inside: Option<(usize, String)> = None;
    for (line, text) in prose {
        // No code goes on behind an empty line, or from one row of a table to the next.
        if text.trim().is_empty() || text.starts_with('|') {
            inside = None;
        }
        for (index, part) in text.split('`').enumerate() {
            if index > 0 {
                inside = match inside.take() {
                    None => Some((*line, String::new())),
                    Some((line, code)) => {
                        if code.starts_with("highwater ") {
                            let what = What::Exists(code);
                            steps.push(Step { line, what });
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

    fn run(commands: &[&str], code: i32, shown: Option<Shown>) -> What {
        What::Run {
            commands: commands.iter().map(|&command| command.into()).collect(),
            code,
            shown,
        }
    }

    #[test]
    fn a_page_is_read_as_its_examples() {
        let page = "Look at `highwater cluster health`, or `highwater\nexplain`.\n\n\
                    <!-- run:\nhighwater topic create a\n-->\n<!-- exit code: 1 -->\n\
                    1. Try\n\n   ```sh\n   # all of it\n   seq 3 | highwater produce a\n   highwater consume a \\\n     -e\n   ```\n\n\
                    \x20  ```text\n   1\n     2\n   ```\n\
                    ```\n# a.properties\nnode.id=1\n```\n";
        let steps = steps(page);
        let what: Vec<&What> = steps.iter().map(|step| &step.what).collect();
        let shown = Shown {
            lines: 17..19,
            indent: 3,
            text: "1\n  2".to_owned(),
        };
        assert_eq!(
            what,
            [
                &What::Prepare(vec!["highwater topic create a".to_owned()]),
                &run(
                    &["seq 3 | highwater produce a", "highwater consume a -e"],
                    1,
                    Some(shown)
                ),
                &What::File {
                    name: "a.properties".to_owned(),
                    text: "# a.properties\nnode.id=1\n".to_owned()
                },
                &What::Exists("highwater cluster health".to_owned()),
                &What::Exists("highwater explain".to_owned()),
            ]
        );
        assert_eq!(steps[1].line, 11);
    }

    #[test]
    fn commands_that_nothing_would_run_are_mistakes() {
        let count = |page: &str| {
            let is_mistake = |step: &&Step| matches!(step.what, What::Mistake(_));
            steps(page).iter().filter(is_mistake).count()
        };
        assert_eq!(count("```json\nhighwater topic list\n```\n"), 1);
        assert_eq!(count("```json\nseq 1 | highwater produce a\n```\n"), 1);
        assert_eq!(count("```sh\nhighwater topic list\n```\n"), 0);
        assert_eq!(count("<!-- not run -->\n"), 1);
        assert_eq!(count("<!-- nut run: it needs a disk -->\n"), 1);
    }

    #[test]
    fn metrics_are_found_in_rules_and_sentences() {
        let page = "See kafka_a_total. And `.kafka_b`.\n```yaml\nexpr: sum(highwater_b{c=\"kafka\"}) > 0\n```\n";
        assert_eq!(metrics(page), [(1, "kafka_a_total"), (3, "highwater_b")]);
    }

    #[test]
    fn what_is_not_run_has_to_exist() {
        let page =
            "<!-- not run: it needs two machines -->\n```sh\nsudo highwater server a # now\n```\n";
        assert_eq!(
            steps(page)[0].what,
            What::Exists("highwater server a".into())
        );
        for command in [
            "sudo highwater topic list",
            "highwater topic list > /etc/topics",
        ] {
            let steps = steps(&format!("```sh\n{command}\n```\n"));
            assert_eq!(steps[0].what, What::Exists("highwater topic list".into()));
        }
    }
}
