//! The transport of a connection: a TCP socket, TLS, or an in-memory pipe between two nodes of one
//! process.

use std::cell::RefCell;
use std::io::{self, IoSlice};
use std::pin::{Pin, pin};
use std::task::{Context, Poll, ready};
use std::time::Duration;

use authentication::{ClientText, NameRules};
use bytes::BytesMut;
use bytes::buf::Limit;
use codec::FileRange;
use codec::framing::{FrameWriter, Outgoing};
use tokio::io::{AsyncReadExt, AsyncWrite, AsyncWriteExt as _, DuplexStream, Interest};
use tokio::net::TcpStream;
use tokio_rustls::TlsStream;
use types::Principal;

use crate::OsFile;
use crate::read_ahead::ReadAhead;

/// Maximum number of slices per vectored write.
const SLICES_MAX: usize = 32;
/// Maximum number of bytes copied into one write. rustls accepts this much at a time.
const COPY_BYTES: usize = 64 << 10;
/// Up to this size, copying a file range is cheaper than the extra system calls of `sendfile`.
const COPIED_RANGE_BYTES_MAX: u64 = 8 << 10;

thread_local! {
    static COPIED: RefCell<Vec<u8>> = RefCell::new(vec![0; COPY_BYTES]);
}

#[derive(Debug)]
pub(super) enum Stream {
    Tcp(PlaintextSocket),
    Tls(Box<TlsStream<ReadAhead>>),
    Memory(DuplexStream),
}

impl Stream {
    /// Returns the principal of the client's certificate, or the anonymous principal if there is
    /// none. Fails if no rule maps the certificate to a name.
    pub(super) fn principal(&self, names: &NameRules) -> Result<Principal, String> {
        let certificates = match self {
            Self::Tls(stream) => stream.get_ref().1.peer_certificates(),
            Self::Tcp(_) | Self::Memory(_) => None,
        };
        match certificates.and_then(|chain| chain.first()) {
            Some(certificate) => {
                let subject = tls::subject(certificate)
                    .ok_or("the subject of the client's certificate cannot be parsed")?;
                let name = names
                    .apply(&subject)
                    .map_err(|error| format!("{error}: {}", ClientText::new(&subject)))?;
                Ok(Principal::user(&name))
            }
            None => Ok(Principal::anonymous()),
        }
    }

    /// Polls for readability, so that the caller acquires a buffer only when there may be data.
    pub(super) fn poll_readable(&self, cx: &mut Context<'_>) -> Poll<()> {
        match self {
            // The read that follows reports any error.
            Self::Tcp(plain) => plain.socket.poll_read_ready(cx).map(drop),
            // The socket's readiness does not reflect data that TLS has already buffered.
            Self::Tls(_) | Self::Memory(_) => Poll::Ready(()),
        }
    }

    pub(super) fn poll_read(
        &mut self,
        cx: &mut Context<'_>,
        space: &mut Limit<&mut BytesMut>,
    ) -> Poll<io::Result<usize>> {
        match self {
            Self::Tcp(plain) => pin!(plain.socket.read_buf(space)).poll(cx),
            Self::Tls(stream) => pin!(stream.read_buf(space)).poll(cx),
            Self::Memory(stream) => pin!(stream.read_buf(space)).poll(cx),
        }
    }

    /// Sends buffered data. Must be called after each series of [`Stream::poll_send`] calls.
    pub(super) fn poll_flush(&mut self, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        match self {
            Self::Tls(stream) => Pin::new(stream).poll_flush(cx),
            Self::Tcp(plain) => Poll::Ready(plain.set_corked(false)),
            Self::Memory(_) => Poll::Ready(Ok(())),
        }
    }

    /// Sends a TLS `close_notify` alert, giving up after 100 ms.
    pub(super) async fn shutdown(&mut self) {
        if let Self::Tls(stream) = self {
            let _ = tokio::time::timeout(Duration::from_millis(100), stream.shutdown()).await;
        }
    }

    /// Sends some of the pending data and returns the number of bytes sent, or zero if none was
    /// pending.
    pub(super) fn poll_send(
        &mut self,
        cx: &mut Context<'_>,
        writer: &FrameWriter,
    ) -> Poll<io::Result<u64>> {
        match self {
            Self::Tcp(plain) => plain.poll_send(cx, writer),
            Self::Tls(stream) => poll_copy(stream, cx, writer, u64::MAX),
            Self::Memory(stream) => poll_copy(stream, cx, writer, u64::MAX),
        }
    }
}

#[derive(Debug)]
pub(super) struct PlaintextSocket {
    pub(super) socket: TcpStream,
    /// Whether the kernel holds back partial packets (`TCP_CORK`).
    is_corked: bool,
}

impl From<TcpStream> for Stream {
    fn from(socket: TcpStream) -> Self {
        Self::Tcp(PlaintextSocket {
            socket,
            is_corked: false,
        })
    }
}

impl PlaintextSocket {
    fn set_corked(&mut self, is_corked: bool) -> io::Result<()> {
        if std::mem::replace(&mut self.is_corked, is_corked) != is_corked {
            rustix::net::sockopt::set_tcp_cork(&self.socket, is_corked)?;
        }
        Ok(())
    }

    fn poll_send(&mut self, cx: &mut Context<'_>, writer: &FrameWriter) -> Poll<io::Result<u64>> {
        ready!(self.socket.poll_write_ready(cx))?;
        let next_file = writer.next_file();
        if next_file.is_some_and(|range| range.len <= COPIED_RANGE_BYTES_MAX) {
            return poll_copy(&mut self.socket, cx, writer, COPIED_RANGE_BYTES_MAX);
        }
        let mut slices = [IoSlice::new(&[]); SLICES_MAX];
        match writer.front(&mut slices) {
            Outgoing::Nothing => Poll::Ready(Ok(0)),
            Outgoing::Memory {
                slices: filled,
                more,
            } => {
                if more {
                    // Uncorked, each header and file range would end a packet and wake the reader.
                    self.set_corked(true)?;
                }
                Pin::new(&mut self.socket)
                    .poll_write_vectored(cx, &slices[..filled])
                    .map(require_progress)
            }
            Outgoing::File { range, written } => match as_os_file(range) {
                Some(file) => poll_send_file(&self.socket, cx, file, range, written),
                None => {
                    let (position, len) = (range.position + written, range.len - written);
                    let parts = range.source.parts_in_memory(position, len);
                    if parts.is_empty() {
                        return poll_copy(&mut self.socket, cx, writer, COPIED_RANGE_BYTES_MAX);
                    }
                    let slices: Vec<IoSlice<'_>> =
                        parts.iter().map(|it| IoSlice::new(it)).collect();
                    Pin::new(&mut self.socket)
                        .poll_write_vectored(cx, &slices)
                        .map(require_progress)
                }
            },
        }
    }
}

fn require_progress(sent: io::Result<usize>) -> io::Result<u64> {
    match sent? {
        0 => Err(io::ErrorKind::WriteZero.into()),
        sent => Ok(sent as u64),
    }
}

fn as_os_file(range: &FileRange) -> Option<&OsFile> {
    range.source.as_any().downcast_ref()
}

/// Sends from the page cache without copying.
fn poll_send_file(
    stream: &TcpStream,
    cx: &mut Context<'_>,
    file: &OsFile,
    range: &FileRange,
    written: u64,
) -> Poll<io::Result<u64>> {
    let remaining = range.len - written;
    loop {
        ready!(stream.poll_write_ready(cx))?;
        let mut sent = 0;
        let outcome = stream.try_io(Interest::WRITABLE, || {
            let mut position = range.position + written;
            let count = usize::try_from(remaining).unwrap_or(usize::MAX);
            sent = rustix::fs::sendfile(stream, file, Some(&mut position), count)? as u64;
            if sent == 0 {
                return Err(io::ErrorKind::UnexpectedEof.into());
            }
            // A short write means that the socket is full, so another call would only return
            // `EAGAIN`.
            if sent < remaining {
                Err(io::ErrorKind::WouldBlock.into())
            } else {
                Ok(())
            }
        });
        match outcome {
            Err(error) if error.kind() == io::ErrorKind::WouldBlock && sent == 0 => {}
            Err(error) if error.kind() != io::ErrorKind::WouldBlock => {
                file.record_read_error(&error);
                return Poll::Ready(Err(error));
            }
            Ok(()) | Err(_) => return Poll::Ready(Ok(sent)),
        }
    }
}

/// Copies the front of `writer` into one write, stopping at the first file range that is longer
/// than `range_bytes_max` or not in the page cache.
fn poll_copy(
    stream: &mut (impl AsyncWrite + Unpin),
    cx: &mut Context<'_>,
    writer: &FrameWriter,
    range_bytes_max: u64,
) -> Poll<io::Result<u64>> {
    // Flush first to make room in the stream. Any bytes that it does not accept would have to be
    // read from the file again.
    ready!(Pin::new(&mut *stream).poll_flush(cx))?;
    COPIED.with_borrow_mut(|buffer| {
        let len = writer.copy_front(buffer, |range| {
            let file = as_os_file(range).filter(|_| range.len <= range_bytes_max);
            file.is_some_and(|file| file.is_in_memory(range.position, range.len))
        })?;
        Pin::new(stream)
            .poll_write(cx, &buffer[..len])
            .map(require_progress)
    })
}
