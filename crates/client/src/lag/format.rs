//! Formats durations, rates and names for tables and for the text of findings.

use std::fmt::Display;
use std::time::Duration;

use types::is_unsafe_in_log;

/// Maximum number of names that a sentence lists.
const LISTED_NAMES_MAX: usize = 5;

/// Formats a duration with its two largest units, such as `45s`, `2m05s` or `6d23h`.
pub fn format_duration(duration: Duration) -> String {
    let seconds = duration.as_secs();
    let (minutes, hours, days) = (seconds / 60, seconds / 3600, seconds / 86_400);
    match seconds {
        0..60 => format!("{seconds}s"),
        60..3600 => format!("{minutes}m{:02}s", seconds % 60),
        3600..86_400 => format!("{hours}h{:02}m", minutes % 60),
        _ if days < 100 => format!("{days}d{:02}h", hours % 24),
        _ => format!("{days}d"),
    }
}

/// Formats records per second, such as `0.4/s` or `12.5k/s`. A positive rate never becomes zero.
pub fn format_rate(rate: f64) -> String {
    match rate {
        ..=0.0 => "0/s".to_owned(),
        ..0.1 => "<0.1/s".to_owned(),
        ..9.95 => format!("{rate:.1}/s"),
        ..9_999.5 => format!("{rate:.0}/s"),
        ..999_950.0 => format!("{:.1}k/s", rate / 1e3),
        _ => format!("{:.1}M/s", rate / 1e6),
    }
}

/// Formats a count with its noun in singular or plural.
pub(super) fn format_count(count: impl Display, noun: &str) -> String {
    let count = count.to_string();
    let suffix = if count == "1" { "" } else { "s" };
    format!("{count} {noun}{suffix}")
}

/// Joins the first few names, and counts the rest.
pub(super) fn join_names(names: impl IntoIterator<Item = impl Display>) -> String {
    let mut names = names.into_iter();
    let listed = names.by_ref().take(LISTED_NAMES_MAX);
    let listed: Vec<String> = listed.map(|name| name.to_string()).collect();
    match names.count() {
        0 => listed.join(", "),
        omitted => format!("{} and {omitted} more", listed.join(", ")),
    }
}

/// Formats a name that a client chose as an operand of a suggested command, which must be safe to
/// paste into a shell. Returns a placeholder for a name that cannot be printed unchanged.
pub(super) fn format_operand(name: &str) -> String {
    // A backtick would end the command in the surrounding text.
    if name.contains(|letter| is_unsafe_in_log(letter) || letter == '`') {
        return "<name>".to_owned();
    }
    let separator = if name.starts_with('-') { "-- " } else { "" };
    let is_plain = |letter: char| letter.is_ascii_alphanumeric() || "._-:,/@".contains(letter);
    match !name.is_empty() && name.chars().all(is_plain) {
        true => format!("{separator}{name}"),
        false => format!("{separator}'{}'", name.replace('\'', r"'\''")),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn durations_show_their_two_largest_units() {
        let cases = [
            (0, "0s"),
            (59, "59s"),
            (125, "2m05s"),
            (3600, "1h00m"),
            (604_799, "6d23h"),
            (31_536_000, "365d"),
        ];
        for (seconds, expected) in cases {
            assert_eq!(format_duration(Duration::from_secs(seconds)), expected);
        }
    }

    #[test]
    fn small_rates_are_not_rounded_to_zero() {
        let rates = [0.0, 0.01, 0.44, 9.99, 12_500.0, 999_999.0].map(format_rate);
        assert_eq!(
            rates,
            ["0/s", "<0.1/s", "0.4/s", "10/s", "12.5k/s", "1.0M/s"]
        );
    }

    #[test]
    fn long_lists_are_abbreviated() {
        assert_eq!(join_names(1..=2), "1, 2");
        assert_eq!(join_names(1..=8), "1, 2, 3, 4, 5 and 3 more");
    }

    #[test]
    fn shell_metacharacters_are_quoted() {
        assert_eq!(format_operand("client-id:app"), "client-id:app");
        assert_eq!(format_operand("a'; $(b)"), r"'a'\''; $(b)'");
    }
}
