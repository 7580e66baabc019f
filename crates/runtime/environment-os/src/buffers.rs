//! A per-thread pool of read buffers. Idle connections hold no buffer, and the most recently used
//! buffer is likely still in the CPU cache.

use std::cell::RefCell;

use bytes::BytesMut;

/// Maximum total capacity of a thread's pooled buffers, in bytes.
const POOLED_BYTES_MAX: usize = 2 << 20;

thread_local! {
    static BUFFERS: RefCell<Vec<BytesMut>> = const { RefCell::new(Vec::new()) };
}

/// Returns an empty buffer with a capacity of at least `bytes`.
pub(crate) fn acquire(bytes: usize) -> BytesMut {
    BUFFERS
        .with_borrow_mut(|buffers| {
            let index = buffers
                .iter()
                .rposition(|buffer| buffer.capacity() >= bytes)?;
            Some(buffers.remove(index))
        })
        .unwrap_or_else(|| BytesMut::with_capacity(bytes))
}

/// Returns a buffer to the pool, evicting the least recently used buffers if the pool is full.
pub(crate) fn release(buffer: BytesMut) {
    BUFFERS.with_borrow_mut(|buffers| {
        buffers.push(buffer);
        let mut pooled_bytes: usize = buffers.iter().map(BytesMut::capacity).sum();
        while pooled_bytes > POOLED_BYTES_MAX {
            pooled_bytes -= buffers.remove(0).capacity();
        }
    });
}
