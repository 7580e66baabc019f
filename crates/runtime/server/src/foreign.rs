//! Inspects the first bytes of a connection to detect clients that use the wrong protocol.

use std::fmt;

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum ForeignProtocol {
    Tls,
    /// A browser, a health check or a metrics scraper.
    Http,
    /// The PROXY protocol header of a load balancer.
    Proxy,
}

/// First bytes of HTTP requests: the methods, and the preface of HTTP/2.
const HTTP_PREFIXES: [&[u8; 4]; 10] = [
    b"GET ", b"HEAD", b"POST", b"PUT ", b"DELE", b"OPTI", b"PATC", b"CONN", b"TRAC", b"PRI ",
];

impl ForeignProtocol {
    /// Identifies the protocol from a connection's first four bytes, or returns `None` if it may be
    /// Kafka's. As a Kafka length prefix, each of these patterns would mean more than 200 MB.
    pub(crate) fn detect(first: [u8; 4]) -> Option<Self> {
        match &first {
            // A handshake record of SSL 3.0 to TLS 1.3.
            [0x16, 3, 0..=4, _] => Some(Self::Tls),
            // Version 1 is text, version 2 begins with two empty lines.
            b"PROX" | b"\r\n\r\n" => Some(Self::Proxy),
            method if HTTP_PREFIXES.contains(&method) => Some(Self::Http),
            _ => None,
        }
    }
}

impl fmt::Display for ForeignProtocol {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Tls => {
                "the client speaks TLS, and this listener does not: set security.protocol in the \
                 client to PLAINTEXT, or to SASL_PLAINTEXT where it logs in"
            }
            Self::Http => {
                "the client speaks HTTP, and this is a listener for Kafka clients: metrics are at \
                 highwater.metrics.listener, and a health check needs a TCP connection only"
            }
            Self::Proxy => {
                "the client sent a PROXY protocol header, which is not supported: switch it off in \
                 the load balancer"
            }
        })
    }
}
