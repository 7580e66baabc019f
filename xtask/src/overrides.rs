//! The environment variables that change what the tests check.

use devtools::Failure;

const VARIABLES: [&str; 11] = [
    "BALANCER_SEEDS",
    "HIGHWATER_BINARY",
    "HIGHWATER_LARGE_MODELS",
    "HIGHWATER_MUTANTS",
    "HIGHWATER_ORDERS",
    "HIGHWATER_SEED",
    "HIGHWATER_SEEDS",
    "MIGRATION_HISTORIES",
    "SEED",
    "SEEDS",
    "UPDATE_GOLDEN",
];

/// Fails if one of them is set, because a pass would then say little about the sources.
pub(crate) fn reject() -> Result<(), Failure> {
    match VARIABLES.iter().find(|it| std::env::var_os(it).is_some()) {
        Some(name) => Err(format!(
            "{name} changes what the tests check: unset it, or run a test command directly"
        )),
        None => Ok(()),
    }
}
