//! Compares a command's output with the manual, ignoring values that vary between runs.

/// A line that matches any number of output lines.
pub(super) const ELLIPSIS: &str = "…";

/// Returns the first pair of expected and actual lines that differ.
pub(super) fn difference(expected: &str, printed: &str) -> Option<(String, String)> {
    let (expected, printed) = (lines(expected), lines(printed));
    let rest = expected.iter().position(|line| line.trim() == ELLIPSIS);
    let Some(rest) = rest else {
        return first_difference(&expected, &printed);
    };
    let (head, tail) = (expected.get(..rest)?, expected.get(rest + 1..)?);
    let (begin, end) = head_and_tail(&printed, head.len(), tail.len());
    first_difference(head, begin).or_else(|| first_difference(tail, end))
}

/// Abbreviates `printed` with an ellipsis in the same position as in `expected`.
pub(super) fn abbreviate_like(expected: &str, printed: &str) -> String {
    let (expected, printed) = (lines(expected), lines(printed));
    let rest = expected.iter().position(|line| line.trim() == ELLIPSIS);
    let Some(rest) = rest else {
        return printed.join("\n");
    };
    let (begin, end) = head_and_tail(&printed, rest, expected.len() - rest - 1);
    [begin, &[ELLIPSIS.to_owned()], end].concat().join("\n")
}

/// Shrinks the gap between table columns to two spaces.
pub(super) fn narrow_columns(text: &str) -> String {
    let lines: Vec<Vec<char>> = text.lines().map(|line| line.chars().collect()).collect();
    let mut narrowed = String::new();
    for table in lines.chunk_by(|one, next| one.is_empty() == next.is_empty()) {
        let is_gap = |at: usize| {
            let mut cells = table.iter().map(|line| line.get(at));
            cells.all(|cell| cell.is_none_or(|cell| *cell == ' '))
        };
        let is_redundant = |at: usize| at > 1 && (at - 2..=at).all(is_gap);
        for line in table {
            let kept = (0..).zip(line).filter(|(at, _)| !is_redundant(*at));
            let line: String = kept.map(|(_, letter)| *letter).collect();
            narrowed.push_str(line.trim_end());
            narrowed.push('\n');
        }
    }
    narrowed
}

fn lines(text: &str) -> Vec<String> {
    let lines = text.trim().lines();
    lines.map(|line| line.trim_end().to_owned()).collect()
}

/// Returns the first `first` and the last `last` lines.
fn head_and_tail(lines: &[String], first: usize, last: usize) -> (&[String], &[String]) {
    let (begin, others) = lines.split_at(first.min(lines.len()));
    let (_, end) = others.split_at(others.len().saturating_sub(last));
    (begin, end)
}

fn first_difference(expected: &[String], printed: &[String]) -> Option<(String, String)> {
    let end = "(nothing more)".to_owned();
    (0..expected.len().max(printed.len())).find_map(|at| {
        let one = expected.get(at).unwrap_or(&end);
        let other = printed.get(at).unwrap_or(&end);
        (normalize_line(one) != normalize_line(other)).then(|| (one.clone(), other.clone()))
    })
}

/// Words that precede a number that varies between runs.
const VARIABLE_NUMBER_LABELS: [&str; 3] = ["process", "node", "coordinator"];

/// Normalizes the IDs, commits, times, rates, variable numbers and column widths in a line.
fn normalize_line(line: &str) -> String {
    let mut words = Vec::new();
    let mut before = "";
    for word in line.split_whitespace() {
        let core = word.trim_matches([',', ';', ':', '.', '(', ')']);
        let kind = match core {
            _ if is_id(core) => "ID",
            _ if is_commit(word) => continue,
            _ if is_timestamp(core) => "TIME",
            _ if is_duration(core) => "DURATION",
            _ if is_rate(core) => "RATE",
            _ if VARIABLE_NUMBER_LABELS.contains(&before) && is_number(core) => "NUMBER",
            _ => core,
        };
        words.push(word.replacen(core, kind, 1));
        before = word;
    }
    words.join(" ")
}

fn is_number(word: &str) -> bool {
    !word.is_empty() && word.bytes().all(|byte| byte.is_ascii_digit())
}

/// Returns whether `word` is the commit that follows a version, such as `(1a2b3c4)`. Only some
/// builds print it.
fn is_commit(word: &str) -> bool {
    let hash = word.strip_prefix('(').and_then(|it| it.strip_suffix(')'));
    hash.is_some_and(|it| it.len() >= 7 && it.bytes().all(|byte| byte.is_ascii_hexdigit()))
}

/// Returns whether `word` looks like `45s` or `6d23h`.
fn is_duration(word: &str) -> bool {
    const UNITS: [char; 4] = ['d', 'h', 'm', 's'];
    word.strip_suffix(UNITS)
        .is_some_and(|numbers| numbers.split(UNITS).all(is_number))
}

/// Returns whether `word` looks like `0.4/s` or `12.5k/s`.
fn is_rate(word: &str) -> bool {
    word.strip_suffix("/s")
        .is_some_and(|rate| rate.trim_matches(['<', 'k', 'M']).parse::<f64>().is_ok())
}

/// Returns whether `word` is a base64-encoded UUID, such as a cluster or topic ID.
fn is_id(word: &str) -> bool {
    let is_letter = |byte: u8| byte.is_ascii_alphanumeric() || matches!(byte, b'-' | b'_');
    word.len() == 22
        && word.bytes().all(is_letter)
        && word.bytes().any(|byte| byte.is_ascii_uppercase())
}

/// Returns whether `word` looks like `2026-11-23T10:20:30.123Z`.
fn is_timestamp(word: &str) -> bool {
    let is_part = |byte: u8| byte.is_ascii_digit() || matches!(byte, b'-' | b':' | b'.' | b'T');
    let digits = word.strip_suffix('Z').unwrap_or_default();
    digits.len() > 18 && digits.bytes().all(is_part)
}

#[cfg(test)]
mod tests {
    use super::*;

    const MANUAL_OUTPUT: &str = "cluster lpTzuLcCRCXc2Jj9pUTZEQ: 1 topic\n\nBROKER  SINCE\n1       \
                         2026-11-23T10:20:30.123Z\n";

    #[test]
    fn ids_times_and_column_widths_are_ignored() {
        let printed = "cluster aaTzuLcCRCXc2Jj9pUTZE-: 1 topic\n\nBROKER     SINCE\n1          \
                       2027-01-02T00:00:00.001Z  \n\n";
        assert_eq!(difference(MANUAL_OUTPUT, printed), None);
        assert_eq!(difference("as process 17", "as process 4711"), None);
    }

    #[test]
    fn ellipsis_matches_any_number_of_lines() {
        let expected = "a\n…\ny\nz\n";
        assert_eq!(difference(expected, "a\nb\nc\ny\nz"), None);
        assert_eq!(difference(expected, "a\ny\nz"), None);
        assert!(difference(expected, "a\nb\nc\nx\nz").is_some());
        assert!(difference(expected, "b\nb\nc\ny\nz").is_some());
        assert_eq!(abbreviate_like(expected, "A\nb\nc\nx\nZ"), "A\n…\nx\nZ");
        assert_eq!(abbreviate_like("old", "A \nb\n"), "A\nb");
    }

    #[test]
    fn column_gaps_shrink_to_two_spaces() {
        let printed = "HOST      ID\na:1       1\n          20\n\nin words\n  more\n";
        let narrowed = "HOST  ID\na:1   1\n      20\n\nin words\n  more\n";
        assert_eq!(super::narrow_columns(printed), narrowed);
    }

    #[test]
    fn changed_extra_and_missing_lines_are_detected() {
        let differing_line =
            |printed: &str| difference(MANUAL_OUTPUT, printed).map(|(_, printed)| printed);
        let changed = MANUAL_OUTPUT.replace("1 topic", "2 topics");
        assert_eq!(
            differing_line(&changed),
            Some("cluster lpTzuLcCRCXc2Jj9pUTZEQ: 2 topics".to_owned())
        );
        assert_eq!(
            differing_line(&format!("{MANUAL_OUTPUT}more")),
            Some("more".to_owned())
        );
        assert_eq!(
            differing_line("cluster lpTzuLcCRCXc2Jj9pUTZEQ: 1 topic"),
            Some("(nothing more)".to_owned())
        );
    }
}
