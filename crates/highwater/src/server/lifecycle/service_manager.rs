//! Reports to the service manager that started this process, such as systemd with `Type=notify`.

use std::ffi::OsStr;
use std::io;
use std::os::linux::net::SocketAddrExt as _;
use std::os::unix::ffi::OsStrExt as _;
use std::os::unix::net::{SocketAddr, UnixDatagram};

/// The variable with the address of the notification socket. It is unset if no service manager
/// expects notifications.
const SOCKET_VARIABLE: &str = "NOTIFY_SOCKET";

/// A state change to report to the service manager.
#[derive(Clone, Copy, Debug)]
pub(crate) enum ServiceState {
    /// The node is serving clients.
    Ready,
    Stopping,
}

/// Notifies the service manager, if there is one. A failure is only logged.
pub(crate) fn report(state: ServiceState) {
    let Some(socket) = std::env::var_os(SOCKET_VARIABLE).filter(|it| !it.is_empty()) else {
        return;
    };
    if let Err(error) = send(&socket, state) {
        let socket = socket.display();
        tracing::warn!(
            "cannot report to the service manager at {SOCKET_VARIABLE}={socket}: {error}"
        );
    }
}

fn send(socket: &OsStr, state: ServiceState) -> io::Result<()> {
    let message = match state {
        ServiceState::Ready => "READY=1",
        ServiceState::Stopping => "STOPPING=1",
    };
    let address = match socket.as_bytes() {
        [b'@', name @ ..] => SocketAddr::from_abstract_name(name)?,
        _ => SocketAddr::from_pathname(socket)?,
    };
    UnixDatagram::unbound()?.send_to_addr(message.as_bytes(), &address)?;
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn receive_message(socket: &UnixDatagram) -> String {
        let mut message = [0; 100];
        let length = socket.recv(&mut message).expect("a message");
        String::from_utf8_lossy(&message[..length]).into_owned()
    }

    #[test]
    fn notification_reaches_path_and_abstract_sockets() {
        let dir = tempfile::tempdir().expect("a directory");
        let path = dir.path().join("notify");
        let socket = UnixDatagram::bind(&path).expect("a socket");
        send(path.as_os_str(), ServiceState::Ready).expect("sent");
        assert_eq!(receive_message(&socket), "READY=1");

        let name = format!("highwater-test-{}", std::process::id());
        let address = SocketAddr::from_abstract_name(&name).expect("a name");
        let socket = UnixDatagram::bind_addr(&address).expect("a socket");
        send(OsStr::new(&format!("@{name}")), ServiceState::Stopping).expect("sent");
        assert_eq!(receive_message(&socket), "STOPPING=1");
    }

    #[test]
    fn invalid_socket_address_returns_error() {
        for socket in ["/nowhere/notify", "@", "vsock:2:1234", &"x".repeat(200)] {
            assert!(
                send(OsStr::new(socket), ServiceState::Ready).is_err(),
                "{socket}"
            );
        }
    }
}
