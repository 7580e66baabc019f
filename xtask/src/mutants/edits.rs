//! Describes bugs as text replacements, and applies them.
//!
//! In a replacement, `MUTATED` expands to an expression that is true if the bug is enabled. This
//! lets all bugs share one build.

use std::collections::BTreeMap;
use std::fs;

use devtools::root;

use super::catalog::all_bugs;

/// The environment variable with the numbers of the enabled bugs.
pub(super) const SWITCH_VARIABLE: &str = "HIGHWATER_MUTANT";

pub(super) struct Edit {
    /// Path relative to `crates`.
    pub(super) file: &'static str,
    /// Text to replace. Must occur exactly once in the file.
    pub(super) find: &'static str,
    /// Replacement text. Must contain `MUTATED`.
    pub(super) replace: &'static str,
}

pub(super) struct Mutant {
    /// Description of the faulty behaviour.
    pub(super) name: &'static str,
    pub(super) edits: &'static [Edit],
}

pub(super) const fn edit(file: &'static str, find: &'static str, replace: &'static str) -> Edit {
    Edit {
        file,
        find,
        replace,
    }
}

/// Returns an expression that is true if bug `number` is enabled. The environment variable is read
/// once per use site and may list several numbers, separated by commas.
fn switch_expression(number: usize) -> String {
    format!(
        "({{ static ON: std::sync::OnceLock<bool> = std::sync::OnceLock::new(); \
         *ON.get_or_init(|| std::env::var(\"{SWITCH_VARIABLE}\").is_ok_and(|on| \
         on.split(',').any(|it| it == \"{number}\"))) }})"
    )
}

impl Edit {
    fn apply(&self, text: &str, number: usize) -> Result<String, String> {
        if !self.replace.contains("MUTATED") {
            return Err("the replacement does not use MUTATED".to_owned());
        }
        // If an earlier bug has edited the same `if`, its switch now follows the keyword. In that
        // case, match only the condition.
        let conditions = (self.find.strip_prefix("if ")).zip(self.replace.strip_prefix("if "));
        let conditions = conditions.filter(|_| !text.contains(self.find));
        let (find, replace) = conditions.unwrap_or((self.find, self.replace));
        match text.matches(find).count() {
            1 => Ok(text.replace(
                find,
                &replace.replace("MUTATED", &switch_expression(number)),
            )),
            count => Err(format!("{find:?} occurs {count} times")),
        }
    }
}

/// Returns the text of each file that has bugs, by its path in the repository.
pub(super) fn edited_files() -> Result<BTreeMap<String, String>, String> {
    let mut texts = BTreeMap::new();
    for bug in all_bugs() {
        for edit in bug.mutant.edits {
            let (path, name) = (format!("crates/{}", edit.file), bug.mutant.name);
            let read = || fs::read_to_string(root().join(&path)).map_err(|it| it.to_string());
            let text = (texts.remove(&path).map_or_else(read, Ok))
                .and_then(|text| edit.apply(&text, bug.number))
                .map_err(|error| {
                    format!("{path}: {error}: update {name:?} in xtask/src/mutants")
                })?;
            texts.insert(path, text);
        }
    }
    Ok(texts)
}
