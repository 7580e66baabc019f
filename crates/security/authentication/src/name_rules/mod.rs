//! `ssl.principal.mapping.rules`: maps the subject of a certificate to a user name, as Kafka's
//! `SslPrincipalMapper` does.

mod character_set;
mod pattern;
mod replacement;

pub use pattern::JavaPattern;
use replacement::Replacement;

/// Longest subject that a pattern is matched against. Together with the backtracking limit, this
/// bounds the matching time.
const SUBJECT_BYTES_MAX: usize = 4096;

/// Mapping rules, which are tried in order.
#[derive(Clone, Debug)]
pub struct NameRules {
    text: String,
    rules: Vec<Rule>,
}

#[derive(Clone, Debug)]
enum Rule {
    /// `DEFAULT`: the subject is the name.
    Default,
    Replace {
        pattern: Box<JavaPattern>,
        replacement: Replacement,
        case: CaseConversion,
    },
}

#[derive(Clone, Copy, Debug)]
enum CaseConversion {
    Unchanged,
    Lower,
    Upper,
}

/// The rules are invalid, or give no name for a subject.
#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
#[error("{0}")]
pub struct NameRulesError(String);

impl PartialEq for NameRules {
    fn eq(&self, other: &Self) -> bool {
        self.text == other.text
    }
}

impl Eq for NameRules {}

impl Default for NameRules {
    /// Uses the whole subject as the name.
    fn default() -> Self {
        Self {
            text: "DEFAULT".to_owned(),
            rules: vec![Rule::Default],
        }
    }
}

impl NameRules {
    /// Parses a comma-separated list of `DEFAULT` and `RULE:PATTERN/REPLACEMENT/`. A trailing `L`
    /// or `U` converts the result to lower or upper case. Patterns and replacements use Java's
    /// syntax.
    ///
    /// Fails if a rule is malformed or its pattern is not supported.
    pub fn parse(text: &str) -> Result<Self, NameRulesError> {
        if text.trim().is_empty() {
            return Ok(Self::default());
        }
        let is_separator = |character: char| character == ',' || character.is_whitespace();
        let mut rules = Vec::new();
        let mut rest = text.trim_start_matches(is_separator);
        loop {
            let (rule, after) = Rule::parse(rest)?;
            rules.push(rule);
            let next = after.trim_start_matches(is_separator);
            if next.is_empty() {
                let text = text.to_owned();
                return Ok(Self { text, rules });
            }
            if !after.trim_start().starts_with(',') {
                return Err(NameRulesError(format!(
                    "expected a comma before {next}: separate the rules with commas"
                )));
            }
            rest = next;
        }
    }

    /// Returns the name that the first matching rule produces.
    ///
    /// Fails if no rule matches or a limit is exceeded. In the latter case no further rule is
    /// tried. Either way the client must be rejected.
    pub fn apply(&self, subject: &str) -> Result<String, NameRulesError> {
        let mut names = self.rules.iter().map(|rule| rule.apply(subject));
        names.find_map(Result::transpose).unwrap_or_else(|| {
            let reason =
                "no rule of ssl.principal.mapping.rules applies to the certificate of the client";
            Err(NameRulesError(reason.to_owned()))
        })
    }
}

impl Rule {
    /// Parses the rule at the start of `text`, and returns it with the remaining text.
    fn parse(text: &str) -> Result<(Self, &str), NameRulesError> {
        if let Some(rest) = text.strip_prefix("DEFAULT") {
            return Ok((Self::Default, rest));
        }
        let parts = text.strip_prefix("RULE:").and_then(|text| {
            let (pattern, rest) = split_at_slash(text)?;
            let (replacement, rest) = split_at_slash(rest)?;
            Some((pattern, replacement, rest))
        });
        let (pattern, replacement, rest) = parts.ok_or_else(|| {
            NameRulesError(format!(
                "{text} is not a rule: write DEFAULT or RULE:PATTERN/REPLACEMENT/"
            ))
        })?;
        let (case, rest) = match (rest.strip_prefix('L'), rest.strip_prefix('U')) {
            (Some(rest), _) => (CaseConversion::Lower, rest),
            (_, Some(rest)) => (CaseConversion::Upper, rest),
            (None, None) => (CaseConversion::Unchanged, rest),
        };
        let pattern = JavaPattern::compile(pattern).map_err(|reason| {
            NameRulesError(format!("the pattern {pattern} is not supported: {reason}"))
        })?;
        let replacement = Replacement::parse(replacement, &pattern).map_err(|reason| {
            NameRulesError(format!(
                "the replacement {replacement} is invalid: {reason}"
            ))
        })?;
        let rule = Self::Replace {
            pattern: Box::new(pattern),
            replacement,
            case,
        };
        Ok((rule, rest))
    }

    /// Returns `None` if the rule does not match.
    fn apply(&self, subject: &str) -> Result<Option<String>, NameRulesError> {
        let Self::Replace {
            pattern,
            replacement,
            case,
        } = self
        else {
            return Ok(Some(subject.to_owned()));
        };
        if subject.len() > SUBJECT_BYTES_MAX {
            return Err(NameRulesError(format!(
                "the subject of the client's certificate has {} bytes, and \
                 ssl.principal.mapping.rules supports at most {SUBJECT_BYTES_MAX}. Issue a \
                 certificate with a shorter subject",
                subject.len()
            )));
        }
        let name = pattern.replace(subject, replacement).map_err(|error| {
            NameRulesError(format!(
                "matching the client's certificate against ssl.principal.mapping.rules failed: \
                 {error}. Simplify the pattern"
            ))
        })?;
        Ok(name.map(|name| match case {
            CaseConversion::Unchanged => name,
            CaseConversion::Lower => name.to_lowercase(),
            CaseConversion::Upper => name.to_uppercase(),
        }))
    }
}

/// Splits at the first slash that is not escaped.
fn split_at_slash(text: &str) -> Option<(&str, &str)> {
    let mut is_escaped = false;
    for (index, character) in text.char_indices() {
        match character {
            '/' if !is_escaped => return Some((&text[..index], &text[index + 1..])),
            _ => is_escaped = character == '\\' && !is_escaped,
        }
    }
    None
}

#[cfg(test)]
mod tests;
