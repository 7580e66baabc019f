//! Parses the positions that `--offset`, `--until` and `--to` accept: offsets, timestamps and
//! durations. Input with more than one plausible meaning is rejected.

use std::time::{SystemTime, UNIX_EPOCH};

use client::OffsetSpec;
use time::OffsetDateTime;
use time::format_description::well_known::Rfc3339;

use crate::failure::USAGE;
use crate::{Failure, humanize};

/// Unix times that fall in the years 1973 to 5138 if they are seconds, but before March 1973 if
/// they are milliseconds.
pub const PROBABLY_SECONDS: std::ops::Range<i64> = 100_000_000..100_000_000_000;

const SYNTAX: &str = "Use earliest, latest, an offset (1500), a distance from the end (-10), a \
                      duration before now (-1h30m), a timestamp (2026-01-31T09:00:00Z) or Unix \
                      milliseconds (@1769850000000).";

/// Returns the current Unix time in milliseconds.
pub fn now_ms() -> i64 {
    let elapsed = SystemTime::now().duration_since(UNIX_EPOCH);
    i64::try_from(elapsed.unwrap_or_default().as_millis()).unwrap_or(i64::MAX)
}

/// Parses the value of `option`. Durations are relative to `now_ms`.
pub fn parse_position(option: &str, text: &str, now_ms: i64) -> Result<OffsetSpec, Failure> {
    parse_spec(text.trim(), now_ms).map_err(|InvalidPosition { reason, remedy }| {
        Failure::new(USAGE, format!("{option} {text:?} {reason}"), remedy)
    })
}

struct InvalidPosition {
    reason: String,
    remedy: String,
}

impl InvalidPosition {
    fn new(reason: impl Into<String>, remedy: impl Into<String>) -> Self {
        Self {
            reason: reason.into(),
            remedy: remedy.into(),
        }
    }
}

fn parse_spec(text: &str, now_ms: i64) -> Result<OffsetSpec, InvalidPosition> {
    match text {
        // Offset 0 commonly stands for the beginning, even after retention has deleted it.
        "earliest" | "beginning" | "0" => return Ok(OffsetSpec::Earliest),
        "latest" | "end" => return Ok(OffsetSpec::Latest),
        _ => {}
    }
    if let Some(offset) = parse_unsigned(text) {
        return Ok(OffsetSpec::At(offset));
    }
    if let Some(count) = text.strip_prefix('-').and_then(parse_unsigned) {
        return Ok(OffsetSpec::BeforeEnd(count));
    }
    let unix_time = text.strip_prefix('@').and_then(parse_unix_time);
    let time = unix_time.unwrap_or_else(|| parse_time(text.trim_start_matches('@'), now_ms))?;
    // ListOffsets gives negative timestamps special meanings, such as "latest".
    Ok(OffsetSpec::AtTime(time.max(0)))
}

/// Parses a number without a minus sign.
fn parse_unsigned(text: &str) -> Option<i64> {
    i64::try_from(text.parse::<u64>().ok()?).ok()
}

/// Converts a Unix time with an optional unit to milliseconds. Returns `None` for other syntax.
fn parse_unix_time(text: &str) -> Option<Result<i64, InvalidPosition>> {
    if let Some(millis) = text.strip_suffix("ms").and_then(parse_unsigned) {
        return Some(Ok(millis));
    }
    if let Some(seconds) = text.strip_suffix('s').and_then(parse_unsigned) {
        return Some(Ok(seconds.saturating_mul(1000)));
    }
    let number = parse_unsigned(text)?;
    Some(if PROBABLY_SECONDS.contains(&number) {
        Err(InvalidPosition::new(
            format!(
                "is ambiguous: it is {} in seconds, but {} in milliseconds",
                humanize::timestamp(number * 1000),
                humanize::timestamp(number)
            ),
            format!("Add the unit: @{number}s or @{number}ms."),
        ))
    } else {
        Ok(number)
    })
}

/// Converts `now`, a negative duration or an RFC 3339 timestamp to Unix milliseconds.
fn parse_time(text: &str, now_ms: i64) -> Result<i64, InvalidPosition> {
    if text == "now" {
        return Ok(now_ms);
    }
    if let Some(duration_ms) = text.strip_prefix('-').and_then(parse_duration) {
        return Ok(now_ms.saturating_sub(duration_ms));
    }
    if parse_duration(text).is_some() {
        let remedy = format!("Use -{text} for that long before now.");
        return Err(InvalidPosition::new("is a duration without a sign", remedy));
    }
    let error = match parse_rfc3339(&normalize_timestamp(text)) {
        Ok(millis) => return Ok(millis),
        Err(error) => error,
    };
    let completions = ["Z", ":00Z", "T00:00:00Z"].map(|suffix| format!("{text}{suffix}"));
    if let Some(utc) = completions.iter().find(|text| parse_rfc3339(text).is_ok()) {
        return Err(InvalidPosition::new(
            "is ambiguous: it has no time zone",
            format!("Use {utc} for UTC, or replace the Z with an offset such as +02:00."),
        ));
    }
    let starts_with_year = text
        .split_once('-')
        .and_then(|(year, _)| parse_unsigned(year));
    let reason = match starts_with_year {
        Some(1000..=9999) => format!("is not an RFC 3339 timestamp: {error}"),
        _ => "is not a valid position".to_owned(),
    };
    Err(InvalidPosition::new(reason, SYNTAX))
}

/// Adds the parts that RFC 3339 requires and ISO 8601 does not: the seconds, and the colon in the
/// time zone.
fn normalize_timestamp(text: &str) -> String {
    let Some((minute, rest)) = text.split_at_checked("2026-01-31T09:00".len()) else {
        return text.to_owned();
    };
    let seconds = if rest.starts_with(':') { "" } else { ":00" };
    let mut normalized = format!("{minute}{seconds}{rest}");
    if let Some((_, zone)) = rest.rsplit_once(['+', '-'])
        && zone.len() == 4
        && parse_unsigned(zone).is_some()
    {
        normalized.insert(normalized.len() - 2, ':');
    }
    normalized
}

fn parse_rfc3339(text: &str) -> Result<i64, time::error::Parse> {
    let time = OffsetDateTime::parse(text, &Rfc3339)?;
    // Round up, so that a record from earlier in the same millisecond counts as before this time.
    let millis = time.nanosecond().div_ceil(1_000_000);
    Ok(time.unix_timestamp() * 1000 + i64::from(millis))
}

/// Converts a duration such as `90s` or `1h30m` to milliseconds.
pub fn parse_duration(mut text: &str) -> Option<i64> {
    let mut total_ms: i64 = 0;
    loop {
        let (digits, rest) = text.split_at(text.find(|it: char| !it.is_ascii_digit())?);
        let unit_end = rest.find(|it: char| it.is_ascii_digit());
        let (unit, rest) = rest.split_at(unit_end.unwrap_or(rest.len()));
        let unit_ms = match unit {
            "ms" => 1,
            "s" => 1000,
            "m" => 60_000,
            "h" => 3_600_000,
            "d" => 86_400_000,
            "w" => 604_800_000,
            _ => return None,
        };
        total_ms = total_ms.saturating_add(parse_unsigned(digits)?.saturating_mul(unit_ms));
        if rest.is_empty() {
            return Some(total_ms);
        }
        text = rest;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// 2026-01-31T09:00:00Z.
    const NOW_MS: i64 = 1_769_850_000_000;

    fn parse_valid(text: &str) -> OffsetSpec {
        parse_position("--to", text, NOW_MS).expect(text)
    }

    #[test]
    fn offsets_and_keywords_are_parsed() {
        assert_eq!(parse_valid("7"), OffsetSpec::At(7));
        assert_eq!(parse_valid("-7"), OffsetSpec::BeforeEnd(7));
        assert_eq!(parse_valid("end"), OffsetSpec::Latest);
        assert_eq!(parse_valid("0"), OffsetSpec::Earliest);
    }

    #[test]
    fn timestamps_and_durations_become_unix_milliseconds() {
        for (text, millis) in [
            ("@7", 7),
            ("@1769850000000", NOW_MS),
            ("@1769850000s", NOW_MS),
            ("@1769850000ms", 1_769_850_000),
            ("now", NOW_MS),
            ("2026-01-31T09:00:00Z", NOW_MS),
            ("@2026-01-31t09:00:00z", NOW_MS),
            ("2026-01-31 11:00:00+02:00", NOW_MS),
            ("2026-01-31T03:30:00.250-05:30", NOW_MS + 250),
            ("2026-01-31T09:00:00.0001Z", NOW_MS + 1),
            ("-1h30m", NOW_MS - 5_400_000),
            ("@-1w1d1s1ms", NOW_MS - 691_201_001),
        ] {
            assert_eq!(parse_valid(text), OffsetSpec::AtTime(millis), "{text}");
        }
    }

    #[test]
    fn times_before_1970_never_become_special_timestamps() {
        for text in ["1969-12-31T23:59:59.999Z", "-9000000000000000000w"] {
            assert_eq!(parse_valid(text), OffsetSpec::AtTime(0), "{text}");
        }
    }

    #[test]
    fn ambiguous_or_invalid_position_is_rejected_with_remedy() {
        for (text, reason, remedy) in [
            (
                "@1769850000",
                "2026-01-31T09:00:00.000Z in seconds",
                "@1769850000s",
            ),
            ("2026-01-31", "no time zone", "2026-01-31T00:00:00Z"),
            ("2026-01-31T09:00", "no time zone", "2026-01-31T09:00:00Z"),
            (
                "2026-01-31T09:00:00",
                "no time zone",
                "2026-01-31T09:00:00Z",
            ),
            ("2026-02-30T09:00:00Z", "day", "earliest"),
            ("1h", "without a sign", "-1h"),
        ] {
            let failure = parse_position("--to", text, NOW_MS).expect_err(text);
            assert!(failure.to_string().contains(reason), "{failure}");
            assert!(failure.remedy().contains(remedy), "{}", failure.remedy());
        }
        for text in [
            "",
            "x",
            "--7",
            "@",
            "@-7",
            "-1h30",
            "-1.5h",
            "-1M",
            "-h",
            "01/02/2026",
            "é",
        ] {
            assert!(parse_position("--to", text, NOW_MS).is_err(), "{text}");
        }
    }
}
