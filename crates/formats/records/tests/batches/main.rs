//! Tests of the encoding, filtering and validation of record batches.

mod golden;
mod retain;
mod validation;
