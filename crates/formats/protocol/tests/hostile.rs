//! Checks that decoding corrupt messages neither panics nor exceeds the memory budget.
//!
//! `HIGHWATER_MUTANTS` sets the number of corrupt inputs per message and version. The default is
//! small.

mod seeds;

use std::alloc::System;
use std::collections::BTreeMap;

use bytes::Bytes;
use cap::Cap;
use codec::{DECODED_BYTES_BASE, DECODED_BYTES_PER_FRAME_BYTE, EncodeError, Message, Reader};
use protocol::{ApiKey, HeaderError, decode_request_header};
use seeds::{Random, golden, mutate};

#[global_allocator]
static ALLOCATOR: Cap<System> = Cap::new(System, usize::MAX);

/// Allowance for the frame's own handle and the `Arc` that its strings share.
const HANDLE_OVERHEAD_BYTES: usize = 256;

/// Number of corrupt inputs tried, and how many of them decoded.
#[derive(Debug, Default)]
struct Tally {
    tried: u64,
    decoded: u64,
}

fn mutations_per_version() -> usize {
    std::env::var("HIGHWATER_MUTANTS")
        .ok()
        .and_then(|count| count.parse().ok())
        .unwrap_or(300)
}

/// The bytes that decoding a message has allocated, and the message encoded again if it is valid.
type Recoded = (usize, Option<Result<Bytes, EncodeError>>);
type Recode = fn(&mut Reader, i16) -> Recoded;

/// One version of a message. Only [`recode`] is generic, because it is compiled for every message.
struct Subject {
    name: &'static str,
    version: i16,
    recode: Recode,
}

fn all_subjects() -> Vec<Subject> {
    let mut messages = Vec::new();
    macro_rules! add_message {
        ($message:ty) => {
            let versions = <$message>::LOWEST_VERSION..=<$message>::HIGHEST_VERSION;
            messages.push((<$message>::NAME, versions, recode::<$message> as Recode));
        };
    }
    protocol::for_each_message!(add_message);
    let subjects = messages.into_iter().flat_map(|(name, versions, recode)| {
        versions.map(move |version| Subject {
            name,
            version,
            recode,
        })
    });
    subjects.collect()
}

fn recode<M: Message>(reader: &mut Reader, version: i16) -> Recoded {
    let before = ALLOCATOR.total_allocated();
    let result = M::decode(reader, version);
    let allocated = ALLOCATOR.total_allocated() - before;
    (allocated, result.ok().map(|it| it.to_bytes(version)))
}

/// Decodes one corrupt message and checks the memory used. If it decodes, checks that it
/// round-trips.
fn check_decode(subject: &Subject, bytes: Vec<u8>, tally: &mut Tally) {
    let &Subject {
        name,
        version,
        recode,
    } = subject;
    let frame = Bytes::from(bytes);
    let mut reader = Reader::new(frame.clone());
    let (allocated, written) = recode(&mut reader, version);
    let allowed =
        frame.len() * DECODED_BYTES_PER_FRAME_BYTE + DECODED_BYTES_BASE + HANDLE_OVERHEAD_BYTES;
    assert!(
        allocated <= allowed,
        "{name} v{version} took {allocated} bytes for {frame:02x?}"
    );
    assert!(
        reader.charged() <= allocated,
        "{name} v{version}: charged more than was taken"
    );
    tally.tried += 1;
    let Some(written) = written else { return };
    tally.decoded += 1;
    let written = written.unwrap_or_else(|e| panic!("{name} v{version} {frame:02x?}: {e}"));
    let (_, again) = recode(&mut Reader::trusting(written.clone()), version);
    assert_eq!(again, Some(Ok(written)), "{name} v{version}");
}

fn check_mutations(subject: &Subject, originals: &[Vec<u8>], count: usize, tally: &mut Tally) {
    let name = subject
        .name
        .bytes()
        .fold(0_u64, |sum, byte| sum.wrapping_mul(31) + u64::from(byte));
    let mut random = Random::new(name.wrapping_add(subject.version.cast_unsigned().into()));
    for index in 0..count {
        let mut bytes = originals[index % originals.len()].clone();
        mutate(&mut random, &mut bytes);
        check_decode(subject, bytes, tally);
    }
}

/// Tries huge arrays of minimal elements: a large count at each position, followed by a long run of
/// one byte.
fn check_huge_arrays(subject: &Subject, original: &[u8], tally: &mut Tally) {
    const LEN: usize = 100_000;
    const COUNTS: [&[u8]; 3] = [
        &30_000_i32.to_be_bytes(),
        &[0xb1, 0xea, 0x01],
        &[0x80, 0x80, 0x06],
    ];
    for index in 0..original.len().min(64) {
        for (count, filler) in COUNTS.iter().flat_map(|count| [(count, 0), (count, 1)]) {
            let mut bytes = original[..index].to_vec();
            bytes.extend(*count);
            bytes.resize(LEN, filler);
            check_decode(subject, bytes, tally);
        }
    }
}

// This must be the only test in the file, because the allocator counts the allocations of the whole
// process.
#[test]
fn corrupt_messages_neither_panic_nor_exceed_memory_budget() {
    let mut originals: BTreeMap<(&str, i16), Vec<Vec<u8>>> = BTreeMap::new();
    for golden in golden() {
        originals
            .entry((golden.name, golden.version))
            .or_default()
            .push(golden.bytes);
    }
    let mut tally = Tally::default();
    let mut bombs = Tally::default();
    let requests = mutations_per_version();
    for subject in &all_subjects() {
        let is_request = subject.name.ends_with("Request");
        let count = if is_request {
            requests
        } else {
            requests.min(300)
        };
        let originals = &originals[&(subject.name, subject.version)];
        check_mutations(subject, originals, count, &mut tally);
        if is_request {
            let longest = originals.iter().max_by_key(|original| original.len());
            check_huge_arrays(subject, longest.expect("a message"), &mut bombs);
        }
    }
    println!("{tally:?}, with large counts {bombs:?}");
    // Some mutated messages must decode successfully; otherwise only the first field would be
    // tested.
    assert!(tally.decoded * 20 > tally.tried, "{tally:?}");
    check_corrupt_headers();
}

fn check_corrupt_headers() {
    let mut random = Random::new(7);
    for api in ApiKey::all() {
        for version in api.versions().all() {
            for _ in 0..20 {
                let mut bytes = Vec::new();
                bytes.extend(api.code().to_be_bytes());
                bytes.extend(version.to_be_bytes());
                bytes.extend(9_i32.to_be_bytes());
                bytes.extend([0, 3, b'a', b'b', b'c', 1, 5, 2, 1, 2, 0]);
                mutate(&mut random, &mut bytes);
                match decode_request_header(bytes.into()) {
                    Ok((header, _)) => assert!(ApiKey::from_code(header.api_key).is_some()),
                    Err(HeaderError::UnsupportedVersion {
                        api, api_version, ..
                    }) => {
                        assert!(!api.versions().contains(api_version));
                    }
                    Err(HeaderError::UnknownApiKey { api_key, .. }) => {
                        assert_eq!(ApiKey::from_code(api_key), None);
                    }
                    Err(HeaderError::Malformed(_)) => {}
                }
            }
        }
    }
}
