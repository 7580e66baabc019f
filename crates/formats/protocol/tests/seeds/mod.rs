//! Messages written by Kafka's serializers, and deterministic mutations of them.
#![allow(dead_code, reason = "each test binary uses a subset")]

/// One message per line: name, version and hex bytes.
pub(crate) const GOLDEN: &str = include_str!("../golden.txt");

/// A message serialized by Kafka.
#[derive(Clone, Debug)]
pub(crate) struct Golden {
    pub(crate) name: &'static str,
    pub(crate) version: i16,
    /// The message body, without a header.
    pub(crate) bytes: Vec<u8>,
}

/// Returns all golden messages in file order.
pub(crate) fn golden() -> Vec<Golden> {
    let bytes_of = |hex: &str| {
        let digit =
            |position: usize| u8::from_str_radix(&hex[position..position + 2], 16).expect("hex");
        (0..hex.len()).step_by(2).map(digit).collect()
    };
    let parse = |line: &'static str| {
        let mut words = line.split(' ');
        Golden {
            name: words.next().expect("name"),
            version: words.next().expect("version").parse().expect("a number"),
            bytes: bytes_of(words.next().unwrap_or_default()),
        }
    };
    GOLDEN.lines().map(parse).collect()
}

/// A xorshift generator, which gives the same sequence on every machine.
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

    /// Returns a number in `0..end`, or zero if `end` is zero.
    pub(crate) fn below(&mut self, end: usize) -> usize {
        if end == 0 {
            0
        } else {
            (self.next() >> 33) as usize % end
        }
    }
}

/// Lengths and counts that tend to break decoders: null, negative, huge, just out of range, and
/// overlong.
const HOSTILE_LENGTHS: [&[u8]; 14] = [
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
];

/// Applies one to four random mutations.
pub(crate) fn mutate(random: &mut Random, bytes: &mut Vec<u8>) {
    for _ in 0..=random.below(4) {
        let position = random.below(bytes.len() + 1);
        match random.below(8) {
            0 if position < bytes.len() => bytes[position] ^= 1 << random.below(8),
            1 if position < bytes.len() => {
                bytes[position] = [0, 1, 0x7f, 0x80, 0xff][random.below(5)]
            }
            2 if position < bytes.len() => bytes[position] = random.next() as u8,
            3 => bytes.truncate(position),
            4 => {
                let length_bytes = HOSTILE_LENGTHS[random.below(HOSTILE_LENGTHS.len())];
                let end = (position + length_bytes.len()).min(bytes.len());
                bytes.splice(position..end, length_bytes.iter().copied());
            }
            5 => {
                let length_bytes = HOSTILE_LENGTHS[random.below(HOSTILE_LENGTHS.len())];
                bytes.splice(position..position, length_bytes.iter().copied());
            }
            6 => {
                let end = (position + random.below(40)).min(bytes.len());
                let copied: Vec<u8> = bytes[position..end].to_vec();
                let target = random.below(bytes.len() + 1);
                bytes.splice(target..target, copied);
            }
            _ => {
                let filler = [0, 1, 2, 0xff][random.below(4)];
                let count = random.below(200);
                bytes.splice(position..position, std::iter::repeat_n(filler, count));
            }
        }
    }
}
