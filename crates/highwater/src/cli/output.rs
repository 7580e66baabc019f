//! Prints results as tables or as JSON.

use std::io::{self, Write as _};
use std::sync::OnceLock;

use serde::Serialize;
use serde_json::{Map, Value};
use views::command::CommandTarget;

use super::Failure;
use super::arguments::OutputFormat;

/// The width above which a cell overflows instead of widening its column. Every topic name fits.
const COLUMN_WIDTH_MAX: usize = 256;

/// The cluster of this process's command. Unset if it uses the default connection, or none.
static TARGET: OnceLock<CommandTarget> = OnceLock::new();

/// Directs the commands that later messages suggest to `target`. Only the first call has an effect.
pub(super) fn set_target(target: &CommandTarget) {
    TARGET.get_or_init(|| target.clone());
}

/// Adds the connection options to the commands that a message suggests.
pub(super) fn with_target(message: &str) -> String {
    TARGET
        .get()
        .map_or_else(|| message.to_owned(), |it| it.apply_to_message(message))
}

/// Prints results in the format selected by `--output`.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Output {
    format: OutputFormat,
}

impl Output {
    pub(crate) fn new(format: OutputFormat) -> Self {
        Self { format }
    }

    pub(crate) fn is_json(self) -> bool {
        self.format == OutputFormat::Json
    }

    /// Prints rows as a table, or as JSON objects keyed by column name.
    pub(crate) fn print_rows(self, columns: &[&str], rows: Vec<Vec<Value>>) -> Result<(), Failure> {
        match self.format {
            OutputFormat::Json => self.print_json(&Value::Array(rows_to_objects(columns, rows))),
            OutputFormat::Table => print_data(&format_table(columns, &rows)),
        }
    }

    pub(crate) fn print_json(self, value: &Value) -> Result<(), Failure> {
        print_data(&format!("{value:#}\n"))
    }

    /// Prints a view as JSON, with sorted keys.
    pub(crate) fn print_view(self, view: &impl Serialize) -> Result<(), Failure> {
        self.print_json(&views::to_json(view))
    }

    /// Prints the result of an operation: `sentence` in table format, or `value` in JSON format.
    pub(crate) fn print_result(self, sentence: &str, value: &Value) -> Result<(), Failure> {
        match self.format {
            OutputFormat::Json => self.print_json(value),
            OutputFormat::Table => print_text(&format!("{sentence}\n")),
        }
    }
}

/// Prints text that may suggest commands.
pub(crate) fn print_text(text: &str) -> Result<(), Failure> {
    print_data(&with_target(text))
}

/// Prints text unchanged. A closed pipe is not an error, so the command continues and its exit code
/// reflects its own result.
fn print_data(text: &str) -> Result<(), Failure> {
    write_text(&mut io::stdout().lock(), text)
}

/// Prints a warning to standard error.
pub(crate) fn print_warning(message: &str) {
    // A failure to write to standard error cannot be reported.
    let _ = writeln!(io::stderr(), "warning: {}", with_target(message));
}

fn write_text(out: &mut dyn io::Write, text: &str) -> Result<(), Failure> {
    match out.write_all(text.as_bytes()).and_then(|()| out.flush()) {
        Err(error) if error.kind() != io::ErrorKind::BrokenPipe => Err(write_failure(&error)),
        _ => Ok(()),
    }
}

/// Returns the failure for a write error on standard output.
pub(crate) fn write_failure(error: &io::Error) -> Failure {
    Failure::failed(format!("cannot write to standard output: {error}"))
}

/// Converts rows to JSON objects keyed by column name.
pub(crate) fn rows_to_objects(columns: &[&str], rows: Vec<Vec<Value>>) -> Vec<Value> {
    let object = |row: Vec<Value>| {
        let keys = columns
            .iter()
            .map(|column| column.to_lowercase().replace([' ', '-'], "_"));
        Value::Object(keys.zip(row).collect::<Map<_, _>>())
    };
    rows.into_iter().map(object).collect()
}

/// Converts views to rows. Each column shows the field of the same name.
pub(crate) fn views_to_rows(columns: &[&str], items: &[impl Serialize]) -> Vec<Vec<Value>> {
    let keys: Vec<String> = columns.iter().map(|it| it.replace(' ', "_")).collect();
    let row = |mut object: Value| keys.iter().map(|key| object[key].take()).collect();
    items.iter().map(views::to_json).map(row).collect()
}

/// Formats rows as aligned columns, two spaces apart.
pub(crate) fn format_table(columns: &[&str], rows: &[Vec<Value>]) -> String {
    let head = columns.iter().map(|column| column.to_uppercase()).collect();
    let cells: Vec<Vec<String>> = std::iter::once(head)
        .chain(rows.iter().map(|row| row.iter().map(format_cell).collect()))
        .collect();
    let width = |column: usize| {
        cells
            .iter()
            .filter_map(|row| row.get(column))
            .map(|cell| cell.chars().count())
            .filter(|&width| width <= COLUMN_WIDTH_MAX)
            .max()
    };
    let widths: Vec<usize> = (0..columns.len())
        .map(|column| width(column).unwrap_or(0))
        .collect();
    let mut out = String::new();
    for row in &cells {
        let mut line = String::new();
        for (cell, width) in row.iter().zip(&widths) {
            line.push_str(&format!("{cell:<width$}  "));
        }
        out.push_str(line.trim_end());
        out.push('\n');
    }
    out
}

fn format_cell(value: &Value) -> String {
    match value {
        Value::Null => "-".to_owned(),
        Value::String(text) => text.clone(),
        Value::Array(values) if values.is_empty() => "-".to_owned(),
        Value::Array(values) => values.iter().map(format_cell).collect::<Vec<_>>().join(","),
        Value::Bool(true) => "yes".to_owned(),
        Value::Bool(false) => "no".to_owned(),
        other => other.to_string(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    struct FailingWriter(io::ErrorKind);

    impl io::Write for FailingWriter {
        fn write(&mut self, _: &[u8]) -> io::Result<usize> {
            Err(self.0.into())
        }

        fn flush(&mut self) -> io::Result<()> {
            Ok(())
        }
    }

    #[test]
    fn write_errors_other_than_broken_pipe_fail_the_command() {
        let written = |kind| write_text(&mut FailingWriter(kind), "text");
        assert!(written(io::ErrorKind::BrokenPipe).is_ok());
        let failure = written(io::ErrorKind::StorageFull).expect_err("nothing was written");
        assert!(failure.to_string().contains("standard output"));
    }

    #[test]
    fn rows_are_formatted_as_table_and_as_json() {
        let rows = vec![
            vec![Value::from("a"), Value::from(vec![1, 2])],
            vec!["long".into(), Value::Null],
        ];
        assert_eq!(
            format_table(&["name", "in sync"], &rows),
            "NAME  IN SYNC\na     1,2\nlong  -\n"
        );
        assert_eq!(
            rows_to_objects(&["name", "in sync"], rows)[1]["in_sync"],
            Value::Null
        );
    }

    #[test]
    fn very_long_cell_does_not_widen_its_column() {
        let long = "x".repeat(70_000);
        let rows = [
            vec![Value::from(&*long), 1.into()],
            vec!["a".into(), 2.into()],
        ];
        let table = format_table(&["name", "lag"], &rows);
        assert_eq!(
            table.replace(&long, "long"),
            "NAME  LAG\nlong  1\na     2\n"
        );
    }
}
