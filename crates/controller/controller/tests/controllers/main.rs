//! Tests of whole controllers.

mod quorum;
mod single_voter;
