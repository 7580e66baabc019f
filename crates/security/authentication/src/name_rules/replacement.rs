//! The replacement of a mapping rule, in the syntax of Java's `Matcher`.

use fancy_regex::Captures;

use super::pattern::{JavaPattern, take_group_number};

#[derive(Clone, Debug)]
pub(super) struct Replacement(Vec<Part>);

#[derive(Clone, Copy, Debug)]
enum Part {
    Literal(char),
    Group(usize),
}

impl Replacement {
    /// Parses `$1`, `${name}` and backslash escapes. As in Kafka, a group number that `pattern`
    /// lacks is literal text, unless the pattern has no groups at all.
    pub(super) fn parse(text: &str, pattern: &JavaPattern) -> Result<Self, String> {
        let mut parts = Vec::new();
        let mut rest = text.chars();
        while let Some(character) = rest.next() {
            parts.push(match character {
                '\\' => Part::Literal(rest.next().ok_or("it ends with a backslash")?),
                '$' => {
                    let (part, after) = parse_group_reference(rest.as_str(), pattern)?;
                    rest = after.chars();
                    part
                }
                other => Part::Literal(other),
            });
        }
        Ok(Self(parts))
    }

    pub(super) fn append(&self, captures: &Captures<'_, str>, out: &mut String) {
        for part in &self.0 {
            match *part {
                Part::Literal(character) => out.push(character),
                Part::Group(index) => out.extend(captures.get(index).map(|group| group.as_str())),
            }
        }
    }
}

/// Parses the text after a `$`, and returns the part with the remaining text.
fn parse_group_reference<'a>(
    text: &'a str,
    pattern: &JavaPattern,
) -> Result<(Part, &'a str), String> {
    if let Some((name, rest)) = text.strip_prefix('{').and_then(|it| it.split_once('}')) {
        let group = pattern.groups.index_of(name)?;
        return Ok((Part::Group(group), rest));
    }
    let count = pattern.groups.count;
    match take_group_number(text, count) {
        Some((group, rest)) if group <= count => Ok((Part::Group(group), rest)),
        Some(_) if count > 0 => Ok((Part::Literal('$'), text)),
        Some(_) => Err("the pattern has no groups".to_owned()),
        None => Err(
            "$ must be followed by a group number or {name}; write \\$ for a dollar sign"
                .to_owned(),
        ),
    }
}
