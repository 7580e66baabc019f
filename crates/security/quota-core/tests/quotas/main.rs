//! Tests of quota changes and enforcement.

mod change;
mod usage;
