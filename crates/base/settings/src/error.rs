//! Configuration errors and warnings.

use std::fmt;

use crate::secrets::hide_secret;

/// An invalid or missing setting.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct ConfigError {
    pub key: String,
    /// `None` if the value is missing or must be hidden.
    pub value: Option<String>,
    pub reason: String,
    /// How to fix the problem. Empty if the reason makes that clear.
    pub remedy: String,
}

impl ConfigError {
    pub(crate) fn new(key: &str, value: Option<&str>, reason: impl Into<String>) -> Self {
        Self {
            key: key.to_owned(),
            value: value.map(|it| hide_secret(key, it)),
            reason: reason.into(),
            remedy: String::new(),
        }
    }

    pub(crate) fn remedy(mut self, remedy: impl Into<String>) -> Self {
        self.remedy = remedy.into();
        self
    }
}

impl fmt::Display for ConfigError {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        match &self.value {
            Some(value) => write!(
                out,
                "Invalid value {value} for configuration {}: {}",
                self.key, self.reason
            )?,
            None => write!(out, "{}", self.reason)?,
        }
        if !self.remedy.is_empty() {
            write!(out, ". {}", self.remedy)?;
        }
        Ok(())
    }
}

impl std::error::Error for ConfigError {}

/// A setting that is accepted, but is ignored, adjusted or risky.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Warning {
    pub key: String,
    /// The text that follows the key in the warning message.
    pub effect: String,
}

const NO_EFFECT: &str = "has no effect: ";

impl Warning {
    pub(crate) fn new(key: &str, effect: impl Into<String>) -> Self {
        Self {
            key: key.to_owned(),
            effect: effect.into(),
        }
    }

    pub(crate) fn no_effect(key: &str, reason: &str) -> Self {
        Self::new(key, format!("{NO_EFFECT}{reason}"))
    }

    /// Returns the reason if the warning is about an ignored setting.
    pub fn ignored_reason(&self) -> Option<&str> {
        self.effect.strip_prefix(NO_EFFECT)
    }
}

impl fmt::Display for Warning {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(out, "{} {}", self.key, self.effect)
    }
}
