//! All versions of all request and response messages.

use std::sync::OnceLock;

use bytes::Bytes;
use codec::{DECODED_BYTES_BASE, DECODED_BYTES_PER_FRAME_BYTE, Message, Reader};

use super::{Target, parse_golden_file};
use crate::mutation::{Random, mutate};

pub(super) const MESSAGES: Target = Target {
    name: "messages",
    about: "requests and responses of every version",
    generate,
    parse,
    alloc_per_input_byte: DECODED_BYTES_PER_FRAME_BYTE,
    // Covers the frame handle and the shared string buffer, which are small.
    base_alloc_bytes: DECODED_BYTES_BASE + 4096,
};

/// Returns valid messages that Kafka serialized.
fn valid_messages() -> &'static [(&'static str, i16, Vec<u8>)] {
    static VALID: OnceLock<Vec<(&str, i16, Vec<u8>)>> = OnceLock::new();
    VALID.get_or_init(|| {
        parse_golden_file(include_str!(
            "../../../../crates/formats/protocol/tests/golden.txt"
        ))
    })
}

/// Returns the index of a valid message, followed by its corrupted bytes.
fn generate(random: &mut Random) -> Vec<u8> {
    let position = random.below(valid_messages().len());
    let mut bytes = valid_messages()[position].2.clone();
    mutate(random, &mut bytes);
    let mut input = u32::try_from(position).unwrap_or(0).to_be_bytes().to_vec();
    input.extend_from_slice(&bytes);
    input
}

fn parse(input: &Bytes) -> bool {
    let Some((position, bytes)) = input.split_first_chunk::<4>() else {
        return false;
    };
    let position = usize::try_from(u32::from_be_bytes(*position)).unwrap_or(usize::MAX);
    let Some((name, version, _)) = valid_messages().get(position) else {
        return false;
    };
    let mut reader = Reader::new(input.slice_ref(bytes));
    macro_rules! when_named {
        ($message:ty) => {
            if *name == <$message>::NAME {
                return <$message>::decode(&mut reader, *version).is_ok();
            }
        };
    }
    protocol::for_each_message!(when_named);
    false
}
