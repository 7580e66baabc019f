//! Random histories in which a group reads a partition whose log is replaced, loses its end, or
//! returns. The group never resumes after a record that it has not read.

use std::collections::BTreeSet;

use scenarios::seeds;

use super::branches::Operator;
use crate::ledger::{leader, read_all, setups, try_write};
use crate::restored_groups::{commit_offset, committed_offset, start_with_group};

#[test]
fn group_skips_no_record() {
    for (seed, setup) in seeds(2).flat_map(|seed| setups().map(move |it| (seed, it))) {
        let fixture = &mut start_with_group(seed, setup);
        let mut operator = Operator::new(fixture);
        let (mut numbers, mut read) = (1..u8::MAX, BTreeSet::<u8>::new());
        commit_offset(fixture, 0);
        for _ in 0..10 {
            operator.make_mistake(fixture);
            for number in numbers.by_ref().take(fixture.random_index(5)) {
                assert!(try_write(fixture, number));
            }
            let log = read_all(fixture, leader(fixture).unwrap());
            let start = usize::try_from(committed_offset(fixture).0).unwrap();
            println!("the group resumes at {start} in {log:?}, and has read {read:?}");
            assert!(log[..start].iter().all(|it| read.contains(it)));
            if fixture.random_index(4) > 0 {
                let end = log.len().min(start + fixture.random_index(6));
                read.extend(&log[start..end]);
                commit_offset(fixture, end as i64);
            }
        }
    }
}
