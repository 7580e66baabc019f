//! Random histories in which transactions span mistakes. Whichever log the partition continues
//! with, its records have the outcomes that their producer chose.

use std::collections::BTreeMap;

use scenarios::{TxnResult, seeds};

use super::branches::Operator;
use crate::ledger::setups;
use crate::lost_markers::Producer;

#[test]
fn records_keep_their_outcomes() {
    for (seed, setup) in seeds(2).flat_map(|seed| setups().map(move |it| (seed, it))) {
        let producer = &mut Producer::new(seed, setup);
        producer.bumps_epoch = producer.fixture.random_index(2) == 0;
        let mut operator = Operator::new(&mut producer.fixture);
        let mut is_aborted = BTreeMap::new();
        for _ in 0..8 {
            let result = [TxnResult::Commit, TxnResult::Abort][producer.fixture.random_index(2)];
            producer.write();
            let header = producer.batches().pop().unwrap();
            is_aborted.insert(
                (header.leader_epoch, header.base_offset),
                result == TxnResult::Abort,
            );
            let mistakes = [0; 2].map(|_| producer.fixture.random_index(2));
            (0..mistakes[0]).for_each(|_| operator.make_mistake(&mut producer.fixture));
            producer.end(result);
            (0..mistakes[1]).for_each(|_| operator.make_mistake(&mut producer.fixture));
            let batches = producer.batches().into_iter();
            let aborted = batches.filter(|it| is_aborted[&(it.leader_epoch, it.base_offset)]);
            assert_eq!(
                producer.aborted(),
                Vec::from_iter(aborted.map(|it| it.base_offset.0))
            );
        }
    }
}
