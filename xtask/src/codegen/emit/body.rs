//! Collects the per-field statements of a decoder or encoder.
//!
//! Consecutive fields that exist in the same versions share one version check.

use std::fmt;

#[derive(Default)]
pub(super) struct Body {
    blocks: Vec<Block>,
}

/// Consecutive statements with the same condition.
struct Block {
    /// `None` if the statements run in every version.
    condition: Option<String>,
    statements: Vec<String>,
    /// `if` statements that return an error. They run if the condition is false.
    guards: Vec<String>,
}

impl Body {
    /// Appends a statement that runs in every version.
    pub(super) fn push(&mut self, statement: String) {
        self.block(None).statements.push(statement);
    }

    /// Appends a statement that runs if `condition` is true. Otherwise `guard` runs, which must be
    /// an `if` statement that returns.
    pub(super) fn push_if(&mut self, condition: String, statement: String, guard: Option<String>) {
        let block = self.block(Some(condition));
        block.statements.push(statement);
        block.guards.extend(guard);
    }

    /// Returns the last block, after starting a new one if the condition differs.
    fn block(&mut self, condition: Option<String>) -> &mut Block {
        if self
            .blocks
            .last()
            .is_none_or(|last| last.condition != condition)
        {
            self.blocks.push(Block {
                condition,
                statements: Vec::new(),
                guards: Vec::new(),
            });
        }
        self.blocks.last_mut().expect("at least one block")
    }
}

impl fmt::Display for Body {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        for block in &self.blocks {
            let statements = block.statements.join("\n");
            match &block.condition {
                Some(condition) => write!(f, "if {condition} {{ {statements} }}")?,
                None => f.write_str(&statements)?,
            }
            for guard in &block.guards {
                write!(f, " else {guard}")?;
            }
            writeln!(f)?;
        }
        Ok(())
    }
}
