//! The only source of randomness, so that a seed always yields the same sequence.

/// A SplitMix64 generator.
#[derive(Clone, Debug)]
pub(crate) struct Random(u64);

impl Random {
    #[must_use]
    pub(crate) fn new(seed: u64) -> Self {
        Self(seed)
    }

    pub(crate) fn next(&mut self) -> u64 {
        self.0 = self.0.wrapping_add(0x9e37_79b9_7f4a_7c15);
        let z = (self.0 ^ (self.0 >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
        let z = (z ^ (z >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
        z ^ (z >> 31)
    }

    /// Returns a number in `0..end`, or 0 if `end` is 0.
    pub(crate) fn below(&mut self, end: usize) -> usize {
        let end = u64::try_from(end.max(1)).unwrap_or(u64::MAX);
        usize::try_from(self.next() % end).unwrap_or(0)
    }

    /// Returns `true` with a probability of `percent` percent.
    pub(crate) fn chance_percent(&mut self, percent: usize) -> bool {
        self.below(100) < percent
    }

    /// Returns a random element. Panics if the slice is empty.
    pub(crate) fn choose<T: Clone>(&mut self, items: &[T]) -> T {
        items[self.below(items.len())].clone()
    }

    /// Returns an element of `usual`, or of `rare` in 8 % of calls.
    pub(crate) fn choose_mostly<T: Clone>(&mut self, usual: &[T], rare: &[T]) -> T {
        match self.chance_percent(8) {
            true => self.choose(rare),
            false => self.choose(usual),
        }
    }

    /// Returns a version in `min..=max`.
    pub(crate) fn version(&mut self, min: i16, max: i16) -> i16 {
        let width = usize::try_from(max - min + 1).unwrap_or(1);
        min + i16::try_from(self.below(width)).unwrap_or(0)
    }
}
