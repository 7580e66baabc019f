//! Opens listening sockets.

use std::io;
use std::net::{Ipv4Addr, Ipv6Addr, SocketAddr, TcpListener};

use rustix::net::{AddressFamily, SocketFlags, SocketType, sockopt};

/// The backlog until the driver applies `socket.listen.backlog.size`.
const INITIAL_BACKLOG: i32 = 128;

/// Opens a non-blocking listener whose connections have TCP keepalive enabled.
///
/// An empty host and `0.0.0.0` accept both IPv4 and IPv6, as in Java, or IPv4 alone if the port is
/// not available for IPv6. Fails if the host does not resolve to a local address or the port is in
/// use.
pub fn bind_listener(host: &str, port: u16) -> io::Result<TcpListener> {
    let listener = if is_wildcard(host) {
        bind_dual_stack(port).or_else(|_| TcpListener::bind((Ipv4Addr::UNSPECIFIED, port)))?
    } else {
        TcpListener::bind((host, port))?
    };
    listener.set_nonblocking(true)?;
    sockopt::set_socket_keepalive(&listener, true)?;
    Ok(listener)
}

fn is_wildcard(host: &str) -> bool {
    host.is_empty() || host.parse() == Ok(Ipv4Addr::UNSPECIFIED)
}

/// Binds an IPv6 socket that also accepts IPv4, whatever `net.ipv6.bindv6only` is set to.
fn bind_dual_stack(port: u16) -> io::Result<TcpListener> {
    let socket = rustix::net::socket_with(
        AddressFamily::INET6,
        SocketType::STREAM,
        SocketFlags::CLOEXEC,
        None,
    )?;
    sockopt::set_ipv6_v6only(&socket, false)?;
    sockopt::set_socket_reuseaddr(&socket, true)?;
    rustix::net::bind(&socket, &SocketAddr::from((Ipv6Addr::UNSPECIFIED, port)))?;
    rustix::net::listen(&socket, INITIAL_BACKLOG)?;
    Ok(socket.into())
}

#[cfg(test)]
mod tests {
    use std::net::TcpStream;

    use super::*;

    #[test]
    fn empty_host_and_ipv4_wildcard_are_dual_stack() {
        assert!(is_wildcard("") && is_wildcard("0.0.0.0"));
        assert!(!is_wildcard("127.0.0.1") && !is_wildcard("localhost"));
    }

    #[test]
    fn accepted_connections_have_keepalive() {
        let listener = bind_listener("127.0.0.1", 0).expect("a free port");
        listener.set_nonblocking(false).expect("blocking");
        let _client =
            TcpStream::connect(listener.local_addr().expect("an address")).expect("connected");
        let (accepted, _) = listener.accept().expect("accepted");
        assert_eq!(sockopt::socket_keepalive(&accepted), Ok(true));
    }
}
