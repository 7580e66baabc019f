//! The interface that all kinds of groups share.

use std::collections::BTreeMap;
use std::fmt::Debug;
use std::time::Duration;

use bytes::Bytes;

use crate::checkers::Check;
use crate::wire::{RequestFailure, Step};

/// A function that returns a random number below its argument.
pub type RandomBelow<'a> = &'a mut dyn FnMut(u64) -> u64;

/// The clients of one group and their checkers. Clients are numbered from zero. All times are
/// measured from the same arbitrary origin, and must never decrease between calls.
pub trait Workload: Debug + Send {
    fn client_count(&self) -> usize;

    /// Returns a client's next step. After [`Step::Send`], call [`Self::on_response`] first.
    fn next_step(&mut self, client: usize, now: Duration, random: RandomBelow<'_>) -> Step;

    fn on_response(
        &mut self,
        client: usize,
        response: Result<Bytes, RequestFailure>,
        now: Duration,
        random: RandomBelow<'_>,
    );

    /// Ends the client faults, so that the group can converge.
    fn settle(&mut self, now: Duration);

    /// Returns what still prevents convergence.
    fn convergence_problems(&self) -> Vec<String>;

    fn violations(&self) -> Vec<String>;

    /// Returns how often each check has run. Checks that never ran are omitted.
    fn check_counts(&self) -> BTreeMap<Check, u64>;
}
