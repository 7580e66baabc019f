//! `cargo xtask fuzz`: feeds corrupt input to every parser for a given time.

use std::fmt::Write as _;
use std::io::{BufRead, BufReader};
use std::process::{Command, Stdio};

use devtools::{build, root, today, write_report};

/// Builds and runs the fuzzer. Writes a report after a successful run of all targets.
pub(crate) fn run(arguments: &[String]) -> Result<(), String> {
    let mut child = Command::new(build::debug("fuzz")?)
        .current_dir(root())
        .args(arguments)
        .stdin(Stdio::null())
        .stdout(Stdio::piped())
        .spawn()
        .map_err(|error| format!("fuzz: {error}"))?;
    let mut lines = Vec::new();
    if let Some(stdout) = child.stdout.take() {
        for line in BufReader::new(stdout).lines() {
            let line = line.map_err(|error| format!("fuzz: {error}"))?;
            println!("{line}");
            lines.push(line);
        }
    }
    let status = child.wait().map_err(|error| format!("fuzz: {error}"))?;
    if !status.success() {
        return Err("an input failed, or there is no such target".to_owned());
    }
    let is_option =
        |argument: &String| argument.starts_with("--") || argument.parse::<u64>().is_ok();
    if arguments.iter().all(is_option) {
        write_fuzz_report(arguments, &lines)?;
    }
    Ok(())
}

fn write_fuzz_report(arguments: &[String], lines: &[String]) -> Result<(), String> {
    let mut command = vec!["cargo xtask fuzz".to_owned()];
    command.extend_from_slice(arguments);
    let mut text = format!(
        "# Fuzzing\n\nWritten by `{}` on {}. Nothing panicked, took longer than a minute or \
         allocated more than its bound. An input is *accepted* if the parser reports no \
         error.\n\n| target | inputs | |\n|---|---|---|\n",
        command.join(" "),
        today()
    );
    for line in lines {
        let (name, rest) = line.split_once(": ").unwrap_or((line, ""));
        let (inputs, rest) = rest.split_once(" inputs, ").unwrap_or(("", rest));
        let _ = writeln!(text, "| {name} | {inputs} | {rest} |");
    }
    write_report("fuzz.md", &text)
}
