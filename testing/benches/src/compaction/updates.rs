//! Produces a deterministic pseudo-random sequence of key updates, and verifies the final state.

use std::time::{Duration, Instant};

use bytes::Bytes;
use conformance::Failure;
use conformance::clients::partition::read;
use records::BatchBuilder;
use types::Offset;

use super::Load;
use crate::burst::{Client, MAX_IN_FLIGHT, ServerKind, check_produce_response};
use crate::requests::{PRODUCE_VERSION, encode_frame, now, produce_request};

/// Total size of the values in a batch.
const BATCH_BYTES: usize = 64_000;

/// Generates updates and remembers the latest one for each key.
pub(super) struct Updates {
    keys: u64,
    /// Sequence number of the latest update of each key, or 0 if there is none.
    latest_updates: Vec<u64>,
    next_sequence: u64,
    value: Vec<u8>,
}

fn split_mix_64(number: u64) -> u64 {
    let mut it = number.wrapping_mul(0x9e37_79b9_7f4a_7c15);
    it = (it ^ (it >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
    it = (it ^ (it >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
    it ^ (it >> 31)
}

impl Updates {
    pub(super) fn new(load: &Load) -> Self {
        let keys = load.keys;
        let value = (0..load.value_bytes).map(|at| u8::try_from(at * 131 % 251).unwrap_or(0));
        Self {
            keys: keys.max(1),
            latest_updates: vec![0; usize::try_from(keys.max(1)).unwrap_or(1)],
            next_sequence: 1,
            value: value.collect(),
        }
    }

    pub(super) fn batch_records(&self) -> usize {
        BATCH_BYTES.div_ceil(self.value.len())
    }

    /// Returns the next batch. The first updates write every key once, so that all keys exist
    /// early.
    pub(super) fn next_batch(&mut self) -> Bytes {
        let now = now();
        let mut batch = BatchBuilder::new(Offset(0));
        for _ in 0..self.batch_records() {
            let key = match self.next_sequence <= self.keys {
                true => self.next_sequence - 1,
                false => split_mix_64(self.next_sequence) % self.keys,
            };
            if let Some(newest) = self
                .latest_updates
                .get_mut(usize::try_from(key).unwrap_or(0))
            {
                *newest = self.next_sequence;
            }
            if let Some(number) = self.value.first_chunk_mut() {
                *number = self.next_sequence.to_be_bytes();
            }
            batch.append(now, Some(&key.to_be_bytes()), Some(&self.value), &[]);
            self.next_sequence += 1;
        }
        batch.build()
    }

    /// Sends the remaining updates at no more than `load.rate` per second.
    pub(super) fn send(
        &mut self,
        bootstrap: &str,
        topic: &str,
        load: &Load,
    ) -> Result<(), Failure> {
        let mut client = Client::open(bootstrap)?;
        let (mut response, mut in_flight) = (Vec::new(), 0);
        let (start, first) = (Instant::now(), self.next_sequence);
        while self.next_sequence <= load.updates {
            let frame = encode_frame(
                PRODUCE_VERSION,
                &produce_request(topic, 0, 1, &self.next_batch()),
            )?;
            if in_flight == MAX_IN_FLIGHT {
                client.receive(&mut response)?;
                check_produce_response(&response, ServerKind::Broker)?;
                in_flight -= 1;
            }
            client.send(&frame)?;
            in_flight += 1;
            let due =
                Duration::from_secs_f64((self.next_sequence - first) as f64 / load.rate as f64);
            if let Some(early) = due.checked_sub(start.elapsed()) {
                std::thread::sleep(early);
            }
        }
        for _ in 0..in_flight {
            client.receive(&mut response)?;
            check_produce_response(&response, ServerKind::Broker)?;
        }
        Ok(())
    }

    /// Reads the whole topic and checks that the last record of each key is its latest update.
    pub(super) fn verify(&self, bootstrap: &str, topic: &str) -> Result<(), Failure> {
        let mut actual = vec![0_u64; self.latest_updates.len()];
        let mut malformed = 0;
        read(bootstrap, topic, Offset(0), |record| {
            let number =
                |bytes: Option<Bytes>| bytes?.first_chunk().copied().map(u64::from_be_bytes);
            let key = number(record.key).and_then(|key| usize::try_from(key).ok());
            match (
                key.and_then(|key| actual.get_mut(key)),
                number(record.value),
            ) {
                (Some(newest), Some(update)) => *newest = update,
                _ => malformed += 1,
            }
        })?;
        let pairs = actual.iter().zip(&self.latest_updates);
        match pairs.filter(|(one, other)| one != other).count() + malformed {
            0 => Ok(()),
            count => Err(format!("{count} of {} keys are wrong", self.keys)),
        }
    }
}
