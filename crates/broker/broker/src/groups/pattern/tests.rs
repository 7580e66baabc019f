//! Tests of subscription patterns. The expected results are those of RE2/J 1.8.

use super::*;

/// Patterns, each with the names that it matches and the names that it does not match.
const MATCHING_CASES: &[(&str, &str, &str)] = &[
    ("orders|pay", "orders pay", "orders2 prepay"),
    ("a|ab", "a ab", "abc"),
    ("(^orders.*)|(^pay$)", "orders-1 pay", "my-orders payments"),
    (r"\Qa.b\E.", "a.bc", "axbc"),
    (r"\Qa.\E+", "a. a...", "a.a."),
    (r"x\Q.y", "x.y", "xzy"),
    (r"\d+\w\D\S", "12_-a", "12--a 12_1a"),
    ("[a-c&&b]", "a b c", "d"),
    ("[[a]b]?", "ab", "a b"),
    ("[]a][^]a]", "ab", "aa"),
    (r"[\w-.]+", "a-b.c", ""),
    ("[a-][+--]", "a- --", "a."),
    ("[[:upper:][:^alnum:]]+", "A-_.", "a 1"),
    (r"\pL\p{Nd}\PL\p{^Lu}\p{Latin}", "a1-bc", "a1-Bc 11-bc"),
    (r"\p{Greek}|\P{Any}|\p{Zl}|\p{Cs}|\p{Yi}|é", "", "a e"),
    ("a{2}b{1,2}c{2,}?", "aabcc aabbccc", "abcc aabbbcc aabc"),
    ("a{,2}|b{01}|c{|d", "d", "a aa b c"),
    ("(?i)a(?-i)b|c", "Ab c", "AB C"),
    ("(a(?i)b|c)d", "aBd Cd", "Abd cD"),
    (r"(?i:[^k]\p{Lu})", "aa", "Ka ka"),
    (r"(?i)\x{212a}", "k K", "s"),
    (r"\x61\142\x{63}\-\_", "abc-_", ""),
    (r"(?P<x>a)(?<y>b)(?smU)(?)c", "abc", "ab"),
    (r"\Aa\b-\B-\z", "a--", ""),
    ("a(?i)*", "a aa", "A"),
    ("(|a)+()*^*b", "b aab", "a"),
];

#[test]
fn patterns_match_same_names_as_re2j() {
    for (source, matching, other) in MATCHING_CASES {
        let pattern = TopicPattern::compile(source).unwrap_or_else(|it| panic!("{source}: {it}"));
        for name in matching.split_whitespace() {
            assert!(pattern.matches(name), "{source} must match {name}");
        }
        for name in other.split_whitespace() {
            assert!(!pattern.matches(name), "{source} must not match {name}");
        }
    }
}

#[test]
fn syntax_errors_name_problem_and_position() {
    use SyntaxProblem::*;
    for (pattern, problem, position) in [
        ("(a", UnclosedGroup, 3),
        ("a)|(b", UnopenedGroup, 2),
        ("é[a", UnclosedClass, 2),
        ("[]", UnclosedClass, 1),
        ("[a-", UnclosedClass, 1),
        ("[b-a]", InvalidRange, 1),
        ("[[:letter:]]", UnknownClass, 1),
        (r"\p{Alpha}", UnknownClass, 1),
        (r"\p", UnknownClass, 1),
        (r"(a)\1", InvalidEscape, 4),
        (r"a\", InvalidEscape, 2),
        (r"\Z", InvalidEscape, 1),
        (r"\x+1", InvalidEscape, 1),
        (r"\x{110000}", InvalidEscape, 1),
        (r"[\b]", InvalidEscape, 1),
        ("(?!a)", InvalidFlags, 1),
        ("(?<!a)b", InvalidFlags, 1),
        ("(?x)a", InvalidFlags, 1),
        ("(?i-)a", InvalidFlags, 1),
        ("(?P<x>a)(?P<x>b)", InvalidGroupName, 9),
        ("*", NothingToRepeat, 1),
        ("a|{2}", NothingToRepeat, 3),
        ("a*+", ConsecutiveRepetitions, 3),
        ("a{2}{3}", ConsecutiveRepetitions, 5),
        ("a{1001}", InvalidRepetitionCount, 2),
        ("a{2,1}", InvalidRepetitionCount, 2),
        ("a{99999999999,}", InvalidRepetitionCount, 2),
    ] {
        let expected = PatternError::Syntax { problem, position };
        assert_eq!(TopicPattern::validate(pattern), Err(expected), "{pattern}");
    }
}

#[test]
fn nested_repetitions_above_size_limit_are_rejected() {
    assert_eq!(TopicPattern::validate("(a{1000}){24}"), Ok(()));
    let error = TopicPattern::validate("(a{1000}){1000}").unwrap_err();
    assert_eq!(error, PatternError::TooLarge { size: 2_001_000 });
    let overflowing = "(".repeat(10) + "a" + &"){1000}".repeat(10);
    let error = TopicPattern::validate(&overflowing).unwrap_err();
    assert_eq!(error, PatternError::TooLarge { size: usize::MAX });
}

#[test]
fn nesting_above_depth_limit_is_rejected() {
    let nested = |depth| "(a|b".repeat(depth) + &")".repeat(depth);
    let deepest = TopicPattern::compile(&nested(DEPTH_MAX)).unwrap();
    assert!(deepest.matches("bba"));
    for pattern in [nested(DEPTH_MAX + 1), format!("a{}", "*(?i)".repeat(1000))] {
        assert_eq!(TopicPattern::validate(&pattern), Err(PatternError::TooDeep));
    }
}

#[test]
fn pattern_above_length_limit_is_rejected() {
    let longest = "a".repeat(PATTERN_BYTES_MAX);
    assert_eq!(TopicPattern::validate(&longest), Ok(()));
    let bytes = PATTERN_BYTES_MAX + 1;
    let error = TopicPattern::validate(&(longest + "a")).unwrap_err();
    assert_eq!(error, PatternError::TooLong { bytes });
}
