//! Keeps secrets out of usage errors, which quote the rejected argument.

use clap::error::{ContextKind, ContextValue, Error, ErrorKind};
use views::configs::HIDDEN;

/// Hides the value of a misplaced `KEY=VALUE` argument.
pub(super) fn hide_value(argument: &str) -> String {
    match argument.split_once('=') {
        Some((key, _)) => format!("{key}={HIDDEN}"),
        None => argument.to_owned(),
    }
}

/// Hides misplaced and malformed settings, and a password given as an operand of `user add`.
pub(super) fn hide_secrets(mut error: Error) -> Error {
    let context = |kind| error.get(kind).map(ToString::to_string).unwrap_or_default();
    let argument = context(ContextKind::InvalidArg);
    let is_user_add = context(ContextKind::Usage).contains(" user add ");
    let (kind, text) = match error.kind() {
        ErrorKind::UnknownArgument if is_user_add && !argument.starts_with('-') => {
            (ContextKind::InvalidArg, HIDDEN.to_owned())
        }
        ErrorKind::UnknownArgument => (ContextKind::InvalidArg, hide_value(&argument)),
        ErrorKind::InvalidSubcommand => {
            let kind = ContextKind::InvalidSubcommand;
            (kind, hide_value(&context(kind)))
        }
        ErrorKind::TooManyValues => {
            let kind = ContextKind::InvalidValue;
            (kind, hide_value(&context(kind)))
        }
        ErrorKind::ValueValidation if argument.ends_with("<KEY=VALUE>") => {
            (ContextKind::InvalidValue, HIDDEN.to_owned())
        }
        _ => return error,
    };
    error.insert(kind, ContextValue::String(text));
    error
}
