//! Deterministic mutation of valid input.

/// An xorshift generator, which yields the same sequence on every machine.
#[derive(Debug)]
pub(crate) struct Random(u64);

impl Random {
    pub(crate) fn new(seed: u64) -> Self {
        Self(seed.wrapping_mul(0x9e37_79b9_7f4a_7c15) | 1)
    }

    pub(crate) fn next(&mut self) -> u64 {
        self.0 ^= self.0 << 13;
        self.0 ^= self.0 >> 7;
        self.0 ^= self.0 << 17;
        self.0.wrapping_mul(0x2545_f491_4f6c_dd1d)
    }

    /// Returns a number below `end`, or 0 if `end` is 0.
    pub(crate) fn below(&mut self, end: usize) -> usize {
        let end = u64::try_from(end).unwrap_or(u64::MAX).max(1);
        usize::try_from((self.next() >> 33) % end).unwrap_or(0)
    }

    pub(crate) fn choose<'a, T>(&mut self, all: &'a [T]) -> &'a T {
        &all[self.below(all.len())]
    }
}

/// Lengths and counts that commonly break parsers (null, negative, huge, off by one, overlong), in
/// binary and text form.
const BOUNDARY_VALUES: [&[u8]; 18] = [
    &[0xff, 0xff, 0xff, 0xff],
    &[0xff, 0xff, 0xff, 0xfe],
    &[0x7f, 0xff, 0xff, 0xff],
    &[0x80, 0, 0, 0],
    &[0, 1, 0, 0],
    &[0, 0, 0, 0],
    &[0x7f, 0xff],
    &[0xff, 0xff],
    &[0xff, 0xff, 0xff, 0xff, 0x0f],
    &[0xff, 0xff, 0xff, 0xff, 0x7f],
    &[0x80, 0x80, 0x80, 0x80, 0x00],
    &[
        0x80, 0x80, 0x80, 0x80, 0x80, 0x80, 0x80, 0x80, 0x80, 0x80, 0x01,
    ],
    &[0xff, 0x7f],
    &[0x80, 0x80, 0x04],
    b"-1",
    b"9223372036854775807",
    b"9223372036854775808",
    b"\n\n0 ",
];

/// Computes CRC-32C bit by bit, independently of the implementation under test.
pub(crate) fn crc(bytes: &[u8]) -> u32 {
    !bytes.iter().fold(u32::MAX, |crc, byte| {
        (0..8).fold(crc ^ u32::from(*byte), |crc, _| {
            (crc >> 1) ^ (0x82f6_3b78 & (crc & 1).wrapping_neg())
        })
    })
}

/// Applies one to four random mutations.
pub(crate) fn mutate(random: &mut Random, bytes: &mut Vec<u8>) {
    for _ in 0..=random.below(4) {
        let position = random.below(bytes.len() + 1);
        match random.below(8) {
            0 if position < bytes.len() => bytes[position] ^= 1 << random.below(8),
            1 if position < bytes.len() => {
                bytes[position] = *random.choose(&[0, 1, 0x7f, 0x80, 0xff])
            }
            2 if position < bytes.len() => bytes[position] = random.next().to_le_bytes()[0],
            3 => bytes.truncate(position),
            4 => {
                let value = random.choose(&BOUNDARY_VALUES);
                let end = (position + value.len()).min(bytes.len());
                bytes.splice(position..end, value.iter().copied());
            }
            5 => {
                let value = random.choose(&BOUNDARY_VALUES);
                bytes.splice(position..position, value.iter().copied());
            }
            6 => {
                let end = (position + random.below(40)).min(bytes.len());
                let copied: Vec<u8> = bytes[position..end].to_vec();
                let target = random.below(bytes.len() + 1);
                bytes.splice(target..target, copied);
            }
            _ => {
                let filler = *random.choose(&[0, 1, 2, 0xff]);
                let count = random.below(200);
                bytes.splice(position..position, std::iter::repeat_n(filler, count));
            }
        }
    }
}
