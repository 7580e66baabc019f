//! The manual's examples, run as they stand. `docs/development.md` says how a page writes them.

mod alike;
mod page;
mod stage;

use std::path::{Path, PathBuf};
use std::time::Duration;

use crate::harness::brokers::Kind;
use crate::harness::cluster::until;
use crate::report::Outcome;
use crate::suites::procedures;
use crate::{Failure, root};
use page::{Shown, Step, What};
use stage::Stage;

/// Longest wait until a cluster is in the state that a page shows.
const LIMIT: Duration = Duration::from_secs(20);
/// The same, when what differs is written into the page.
const UPDATE_LIMIT: Duration = Duration::from_secs(5);

/// Commands that change nothing: they are repeated until the cluster is as the page shows it.
const READING: [&str; 9] = [
    "cluster describe",
    "cluster health",
    "topic describe",
    "topic list",
    "group describe",
    "config describe",
    "explain ",
    "--dry-run",
    "--list",
];

/// What to run.
#[derive(Clone, Default, Debug)]
pub struct Choice {
    /// Also what needs Kafka.
    pub all: bool,
    /// Have the pages show what was printed.
    pub update: bool,
    /// Pages whose names contain one of these words; without any, all.
    pub pages: Vec<String>,
}

impl Choice {
    /// What the variables of the environment ask for.
    #[must_use]
    pub fn from_environment() -> Self {
        let is_set = |name| std::env::var_os(name).is_some_and(|value| !value.is_empty());
        Self {
            all: is_set("MANUAL_WITH_KAFKA"),
            update: is_set("UPDATE_GOLDEN"),
            pages: Vec::new(),
        }
    }
}

/// Runs the examples of the manual.
///
/// # Errors
/// There is no manual.
pub fn check(kind: &Kind, choice: &Choice) -> Result<Vec<Outcome>, Failure> {
    let mut outcomes = vec![Outcome::of(
        "manual: a wrong example is found",
        finds_mistakes(kind),
    )];
    for path in pages()? {
        let name = path.strip_prefix(root()).unwrap_or(&path);
        let name = name.display().to_string();
        if !choice.pages.is_empty() && !choice.pages.iter().any(|word| name.contains(word)) {
            continue;
        }
        let text = std::fs::read_to_string(&path).map_err(|error| format!("{name}: {error}"))?;
        let ran = run(kind, &name, &text, choice);
        let left = ran.as_ref().map_or(0, |ran| ran.left);
        let result = ran.and_then(|ran| settle(&path, &name, &text, ran.mistakes, choice));
        let what = match left {
            0 => format!("manual: {name}"),
            left => format!("manual: {name}, but for {left} examples with Kafka"),
        };
        outcomes.push(Outcome::of(what, result));
    }
    Ok(outcomes)
}

/// Writes into the page what was printed, if that is wanted, and complains about the other mistakes.
fn settle(
    path: &Path,
    name: &str,
    text: &str,
    mistakes: Vec<Mistake>,
    choice: &Choice,
) -> Result<(), Failure> {
    let is_written = |mistake: &Mistake| choice.update && mistake.is.is_some();
    let (written, left): (Vec<_>, Vec<_>) = mistakes.into_iter().partition(is_written);
    if !written.is_empty() {
        std::fs::write(path, with_printed(text, &written))
            .map_err(|error| format!("{name}: {error}"))?;
    }
    let lines = left
        .iter()
        .map(|mistake| format!("{name}:{}: {}", mistake.line, mistake.why));
    match left[..] {
        [] => Ok(()),
        _ => Err(lines.collect::<Vec<_>>().join("\n")),
    }
}

/// README, changes, and every page of the manual.
fn pages() -> Result<Vec<PathBuf>, Failure> {
    let docs = root().join("docs");
    let found = std::fs::read_dir(&docs).map_err(|error| format!("{}: {error}", docs.display()))?;
    let mut pages: Vec<PathBuf> = found.flatten().map(|entry| entry.path()).collect();
    pages.retain(|path| path.extension().is_some_and(|extension| extension == "md"));
    // That page needs clusters of its own, which `procedures` starts.
    pages.retain(|path| !path.ends_with(procedures::PAGE));
    pages.sort();
    pages.insert(0, root().join("CHANGELOG.md"));
    pages.insert(0, root().join("README.md"));
    Ok(pages)
}

/// What is wrong with an example.
#[derive(Debug)]
struct Mistake {
    line: usize,
    why: String,
    /// What the page shows, and what was printed instead.
    is: Option<(Shown, String)>,
}

impl Mistake {
    fn new(line: usize, why: String) -> Self {
        Self {
            line,
            why,
            is: None,
        }
    }
}

/// What the run of a page showed.
#[derive(Debug)]
struct Ran {
    mistakes: Vec<Mistake>,
    /// Examples that only run with Java.
    left: usize,
}

/// Runs a page, and goes on after mistakes.
fn run(kind: &Kind, name: &str, text: &str, choice: &Choice) -> Result<Ran, Failure> {
    let mut stage = Stage::new(kind, &name.replace(['/', '.'], "-"))?;
    if choice.all {
        stage.add_scripts()?;
    }
    let mut ran = Ran {
        mistakes: unknown_metrics(text)?,
        left: 0,
    };
    let mut is_without_cluster = false;
    for Step { line, what } in page::steps(text) {
        let failed = |why| Mistake::new(line, why);
        let result = match what {
            What::Cluster(which) if choice.all => stage.start_kafka(&which).map_err(failed),
            What::Cluster(_) => {
                is_without_cluster = true;
                Ok(())
            }
            What::Prepare(_) | What::File { .. } if is_without_cluster => Ok(()),
            What::Run { commands, .. }
                if is_without_cluster
                    || !choice.all && commands.iter().any(|it| page::needs_java(it)) =>
            {
                ran.left += 1;
                let mut ours = commands.iter().filter_map(|command| page::ours(command));
                ours.try_for_each(|command| stage.exists(command).map_err(failed))
            }
            What::Run {
                commands,
                code,
                shown,
            } => example(&mut stage, &commands, code, shown, choice.update),
            What::Prepare(commands) => commands
                .iter()
                .try_for_each(|command| ends_with(&mut stage, command, 0))
                .map_err(failed),
            What::Exists(command) => stage.exists(&command).map_err(failed),
            What::File { name, text } => stage.write(&name, &text).map_err(failed),
            What::Mistake(why) => Err(failed(why)),
        };
        let mistake = result.err().map(|mistake| Mistake { line, ..mistake });
        ran.mistakes.extend(mistake);
    }
    Ok(ran)
}

/// Names of metrics, or the beginnings of such, that the reference does not have.
fn unknown_metrics(page: &str) -> Result<Vec<Mistake>, Failure> {
    let reference = root().join("docs/METRICS.md");
    let known = std::fs::read_to_string(&reference)
        .map_err(|error| format!("{}: {error}", reference.display()))?;
    let metrics = page::metrics(page).into_iter();
    let unknown = metrics.filter(|(_, name)| !known.contains(name));
    let mistake = |(line, name)| Mistake::new(line, format!("there is no metric {name}"));
    Ok(unknown.map(mistake).collect())
}

/// Runs a block, and compares what its last command prints.
fn example(
    stage: &mut Stage,
    commands: &[String],
    code: i32,
    shown: Option<Shown>,
    update: bool,
) -> Result<(), Mistake> {
    let failed = |why| Mistake::new(0, why);
    let Some((last, before)) = commands.split_last() else {
        return Ok(());
    };
    for command in before {
        ends_with(stage, command, 0).map_err(failed)?;
    }
    let Some(shown) = shown else {
        return ends_with(stage, last, code).map(drop).map_err(failed);
    };
    let mut printed = None;
    let limit = if update { UPDATE_LIMIT } else { LIMIT };
    let mut look = || {
        printed = None;
        let output = stage.run(last)?;
        if output.code != Some(code) {
            return Err(format!("it ends with {}", output.complaint()));
        }
        let text = stage.as_in_page(&output.all());
        let difference = alike::difference(&shown.text, &text);
        printed = Some(text);
        match difference {
            Some((shown, printed)) => Err(format!("\n  shown:   {shown}\n  printed: {printed}")),
            None => Ok(Some(())),
        }
    };
    let alike = match is_reading(last) {
        true => until(limit, &format!("`{last}` prints what is shown"), look),
        false => look().map(drop).map_err(|why| format!("`{last}`: {why}")),
    };
    alike.map_err(|why| Mistake {
        is: printed.map(|printed| (shown, printed)),
        ..failed(why)
    })
}

fn is_reading(command: &str) -> bool {
    READING.iter().any(|words| command.contains(words))
}

/// Runs a command that has to end with `code`; one that only reads may be early.
fn ends_with(stage: &mut Stage, command: &str, code: i32) -> Result<(), Failure> {
    let mut run = || {
        let output = stage.run(command)?;
        match output.code == Some(code) {
            true => Ok(Some(())),
            false => Err(output.complaint()),
        }
    };
    match is_reading(command) {
        true => until(LIMIT, &format!("`{command}` ends with {code}"), run),
        false => run().map(drop).map_err(|why| format!("`{command}`: {why}")),
    }
}

/// A page that shows what was printed.
fn with_printed(page: &str, mistakes: &[Mistake]) -> String {
    let mut lines: Vec<String> = page.lines().map(str::to_owned).collect();
    // From the end, so that the numbers of the lines above hold.
    let mut blocks: Vec<&(Shown, String)> =
        mistakes.iter().filter_map(|it| it.is.as_ref()).collect();
    blocks.sort_by_key(|(shown, _)| std::cmp::Reverse(shown.lines.start));
    for (shown, printed) in blocks {
        let indent = " ".repeat(shown.indent);
        let printed = alike::shortened(&shown.text, printed);
        let printed = printed
            .lines()
            .map(|line| format!("{indent}{line}").trim_end().to_owned());
        lines.splice(shown.lines.clone(), printed);
    }
    lines.join("\n") + "\n"
}

/// A page whose mistakes are known, at the lines 2, 9 and 13.
const WRONG: &str = "```sh\n\
    highwater topic create orders --partitions 2\n\
    seq 3 | highwater produce orders\n\
    highwater consume orders --from-beginning --exit-at-end | wc -l\n\
    ```\n\
    ```text\n4\n```\n\
    See `highwater topic describe --healthy`.\n\n\
    <!-- exit code: 3 -->\n\
    ```sh\nhighwater topic delete orders\n```\n";

/// Shows that a wrong output, a wrong option and a wrong exit code are found.
fn finds_mistakes(kind: &Kind) -> Result<(), Failure> {
    let mistakes = run(kind, "wrong", WRONG, &Choice::default())?.mistakes;
    let lines: Vec<usize> = mistakes.iter().map(|mistake| mistake.line).collect();
    match lines[..] {
        [2, 13, 9] => Ok(()),
        _ => Err(format!("found are {mistakes:?}")),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_page_takes_what_was_printed_and_keeps_the_rest() {
        let page = "a\n```sh\nhighwater x\n```\n  ```text\n  old\n  ```\nb\n";
        let steps = page::steps(page);
        let What::Run { shown, .. } = &steps[0].what else {
            panic!("{steps:?}");
        };
        let shown = shown.clone().expect("a shown output");
        let mistake = Mistake {
            is: Some((shown, "NEW  \n\n more\n".to_owned())),
            ..Mistake::new(2, String::new())
        };
        assert_eq!(
            with_printed(page, &[mistake]),
            "a\n```sh\nhighwater x\n```\n  ```text\n  NEW\n\n   more\n  ```\nb\n"
        );
    }
}
