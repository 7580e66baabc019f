//! Search modes and invalid searches.

use types::Timestamp;

use super::model::Random;
use super::*;
use crate::Failure;
use crate::records::MatchMode::{self, Contains, Header, Json, Key, Regex};

fn find(
    topic: &mut ModelTopic,
    mode: MatchMode,
    field: &str,
    text: &str,
) -> Result<Vec<i64>, Failure> {
    let query = RecordQuery {
        mode,
        field: Some(field.to_owned()),
        search: Some(text.to_owned()),
        ..query(RecordOrder::Oldest)
    };
    Ok(offsets(&search_source(topic, &query, limits())?.records))
}

#[test]
fn each_mode_selects_matching_records() {
    let mut topic = ModelTopic::new(1);
    let log = &mut topic.logs[0];
    let mut builder = log.builder();
    builder.append(Timestamp(0), Some(b"k1"), None, &[(b"trace", Some(b"a.c"))]);
    builder.append(
        Timestamp(0),
        Some(b"k12"),
        Some(b"\xffabc"),
        &[(b"trace", None)],
    );
    log.push(builder);
    log.append(
        1,
        br#"{"x":{"id":1},"id":9007199254740993,"a/b":[[],"\u00e9"]}"#,
    );
    let nested = "[".repeat(100_000) + &"]".repeat(100_000);
    log.append(
        1,
        format!(r#"{{"é":{nested},"id":9007199254740992}}"#).as_bytes(),
    );
    let longest: String = (' '..='~').cycle().take(256).collect();
    log.append(1, longest.as_bytes());
    for (mode, field, text, expected) in [
        (Contains, "", "a.c", vec![0]),
        (Contains, "", "k1", vec![0, 1]),
        (Contains, "", "é", vec![3]),
        (Contains, "", &longest, vec![4]),
        (Regex, "", r"(?i)\bA.C$", vec![0, 1]),
        (Regex, "", r"^\xff\w{3}", vec![1]),
        (Key, "", "k1", vec![0]),
        (Header, "trace", "a.c", vec![0]),
        (Header, "trace", "", vec![0, 1]),
        (Json, "/id", "9007199254740992", vec![3]),
        (Json, "/id", "1", vec![]),
        (Json, "/id", "", vec![2, 3]),
        (Json, "/x", r#"{ "id": 1 }"#, vec![2]),
        (Json, "/a~1b/1", "é", vec![2]),
        (Json, "/a~1b/1", "\"é\"", vec![2]),
        (Json, "/a~1b/0/0", "", vec![]),
        (Json, "/a~1b/2", "", vec![]),
    ] {
        assert_eq!(
            find(&mut topic, mode, field, text).unwrap(),
            expected,
            "{field} {text}"
        );
    }
}

#[test]
fn invalid_or_expensive_search_is_rejected() {
    let (mut topic, mut random) = (ModelTopic::new(1), Random(1));
    let bits: Vec<u8> = (0..100_000).map(|_| b'0' + random.below(2) as u8).collect();
    topic.logs[0].append(1, &bits);
    for (mode, field, text, reason) in [
        (Regex, "", "(a", "unclosed group"),
        (Regex, "", "(a{1000}){1000}", "limit"),
        (Regex, "", "1[01]{30}x", "too complex"),
        (
            Contains,
            "",
            &"x".repeat(257),
            "257 bytes, but the limit is 256",
        ),
        (Json, "id", "1", "not a JSON pointer"),
        (Header, "", "1", "requires a field"),
    ] {
        let failure = find(&mut topic, mode, field, text).unwrap_err();
        assert!(failure.to_string().contains(reason), "{failure}");
    }
}
