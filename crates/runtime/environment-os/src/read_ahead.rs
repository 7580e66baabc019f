//! Read buffering for TLS sockets. rustls reads 4 KB at a time, which would otherwise cost one
//! system call each.

use std::io::{self, IoSlice};
use std::pin::{Pin, pin};
use std::task::{Context, Poll, ready};

use bytes::{BufMut as _, BytesMut};
use tokio::io::{AsyncRead, AsyncReadExt as _, AsyncWrite, ReadBuf};
use tokio::net::TcpStream;

use crate::buffers;

/// Maximum number of bytes per read from the socket.
const READ_BYTES: usize = 128 << 10;

/// A buffered socket that holds a buffer only while it has unread bytes.
#[derive(Debug)]
pub(crate) struct ReadAhead {
    socket: TcpStream,
    buffer: BytesMut,
    /// Number of buffered bytes already returned to the reader.
    consumed: usize,
    /// Number of bytes received so far. No buffer is allocated for a client until it has sent
    /// enough data to fill one.
    received: usize,
}

impl ReadAhead {
    pub(crate) fn new(socket: TcpStream) -> Self {
        Self {
            socket,
            buffer: BytesMut::new(),
            consumed: 0,
            received: 0,
        }
    }
}

impl AsyncRead for ReadAhead {
    fn poll_read(
        self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        into: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        let this = self.get_mut();
        if this.received < READ_BYTES {
            let before = into.filled().len();
            ready!(Pin::new(&mut this.socket).poll_read(cx, into))?;
            this.received += into.filled().len() - before;
            return Poll::Ready(Ok(()));
        }
        let mut read = Poll::Ready(Ok(0));
        if this.buffer.is_empty() {
            ready!(this.socket.poll_read_ready(cx))?;
            this.buffer = buffers::acquire(READ_BYTES);
            let mut space = (&mut this.buffer).limit(READ_BYTES);
            read = pin!(this.socket.read_buf(&mut space)).poll(cx);
        }
        let unread = &this.buffer[this.consumed..];
        let len = unread.len().min(into.remaining());
        into.put_slice(&unread[..len]);
        this.consumed += len;
        if this.consumed == this.buffer.len() {
            this.consumed = 0;
            this.buffer.clear();
            buffers::release(std::mem::take(&mut this.buffer));
        }
        read.map_ok(drop)
    }
}

impl AsyncWrite for ReadAhead {
    fn poll_write(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        bytes: &[u8],
    ) -> Poll<io::Result<usize>> {
        Pin::new(&mut self.socket).poll_write(cx, bytes)
    }

    fn poll_write_vectored(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        slices: &[IoSlice<'_>],
    ) -> Poll<io::Result<usize>> {
        Pin::new(&mut self.socket).poll_write_vectored(cx, slices)
    }

    fn is_write_vectored(&self) -> bool {
        true
    }

    fn poll_flush(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.socket).poll_flush(cx)
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.socket).poll_shutdown(cx)
    }
}

#[cfg(test)]
mod tests {
    use tokio::io::AsyncWriteExt as _;

    use super::*;

    #[tokio::test]
    async fn small_reads_return_all_bytes_in_order() {
        let listener = tokio::net::TcpListener::bind("127.0.0.1:0")
            .await
            .expect("a port");
        let mut client = TcpStream::connect(listener.local_addr().expect("an address"))
            .await
            .expect("connected");
        let mut socket = ReadAhead::new(listener.accept().await.expect("accepted").0);
        let sent: Vec<u8> = (0..250_000_u32).flat_map(u32::to_be_bytes).collect();
        let expected = sent.clone();
        tokio::spawn(async move { client.write_all(&sent).await });
        let (mut received, mut part) = (Vec::new(), [0; 4093]);
        while let len @ 1.. = socket.read(&mut part).await.expect("read") {
            received.extend_from_slice(&part[..len]);
        }
        assert!(received == expected);
        assert_eq!(socket.buffer.capacity(), 0);
    }
}
