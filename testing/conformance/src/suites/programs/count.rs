//! Compares delivered records with acknowledged ones. Records are consecutive numbers starting at
//! 0.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

use crate::Failure;

/// Number of keys. Record `n` has the key `n % KEYS`; the producer programs use the same value.
const KEYS: u64 = 16;

/// Summary of a run in which every record was delivered.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct DeliveryStats {
    pub acknowledged: usize,
    pub duplicates: usize,
    /// Whether per-key order was required and verified.
    pub ordered: bool,
}

impl DeliveryStats {
    /// Compares the acknowledged records with the delivered ones, given in arrival order. Fails if
    /// a record is missing or, with `ordered`, first arrived after a later record with the same
    /// key.
    pub fn verify_delivery(
        acknowledged: &[u64],
        arrived: &[u64],
        ordered: bool,
    ) -> Result<Self, Failure> {
        let missing = missing_records(acknowledged, arrived);
        if let Some(first) = missing.first() {
            return Err(format!(
                "{} of {} acknowledged records did not arrive, the first is {first}",
                missing.len(),
                acknowledged.len()
            ));
        }
        let mut seen = BTreeSet::new();
        let mut newest: BTreeMap<u64, u64> = BTreeMap::new();
        let mut late = Vec::new();
        for record in arrived {
            if !seen.insert(*record) {
                continue;
            }
            let newest = newest.entry(record % KEYS).or_default();
            if record < newest {
                late.push(format!("record {record} arrived after {newest}"));
            }
            *newest = (*newest).max(*record);
        }
        if let (true, Some(first)) = (ordered, late.first()) {
            return Err(format!(
                "{} records arrived after later ones of their key: {first}",
                late.len()
            ));
        }
        Ok(Self {
            acknowledged: acknowledged.len(),
            duplicates: arrived.len() - seen.len(),
            ordered,
        })
    }
}

/// Returns the acknowledged records that have not arrived.
pub(super) fn missing_records(acknowledged: &[u64], arrived: &[u64]) -> Vec<u64> {
    let arrived: BTreeSet<&u64> = arrived.iter().collect();
    let missing = acknowledged
        .iter()
        .filter(|record| !arrived.contains(record));
    missing.copied().collect()
}

impl fmt::Display for DeliveryStats {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "all {} records arrived", self.acknowledged)?;
        if self.ordered {
            f.write_str(", in order per key")?;
        }
        match self.duplicates {
            0 => Ok(()),
            repeated => write!(f, ", {repeated} of them again"),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn losses_duplicates_and_reordering_are_detected() {
        let all = [0, 1, 16, 17];
        let count = DeliveryStats::verify_delivery(&all, &[1, 17, 0, 1, 16, 17], true)
            .expect("all are there");
        assert_eq!((count.acknowledged, count.duplicates), (4, 2));
        let lost =
            DeliveryStats::verify_delivery(&all, &[0, 1, 17], true).expect_err("one is missing");
        assert!(lost.starts_with("1 of 4") && lost.ends_with("is 16"));
        let late =
            DeliveryStats::verify_delivery(&all, &[16, 0, 1, 17], true).expect_err("0 is late");
        assert!(late.ends_with("record 0 arrived after 16"));
        assert!(DeliveryStats::verify_delivery(&all, &[16, 0, 1, 17], false).is_ok());
    }
}
