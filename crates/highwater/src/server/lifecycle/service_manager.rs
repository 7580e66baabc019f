//! Reports to the service manager that started this process, such as systemd with `Type=notify`.

use std::ffi::OsStr;
use std::io;
use std::os::linux::net::SocketAddrExt as _;
use std::os::unix::ffi::OsStrExt as _;
use std::os::unix::net::{SocketAddr, UnixDatagram};

/// The variable with the address of the service manager's socket. It is not set where no service manager waits for reports.
const SOCKET: &str = "NOTIFY_SOCKET";

/// What the service manager learns.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Progress {
    /// This node serves clients.
    Ready,
    /// This node has begun to stop.
    Stopping,
}

/// Reports progress. A report that cannot be sent is logged, and the node works on.
pub(crate) fn report(progress: Progress) {
    let Some(socket) = std::env::var_os(SOCKET).filter(|it| !it.is_empty()) else {
        return;
    };
    if let Err(error) = send(&socket, progress) {
        let socket = socket.display();
        tracing::warn!("cannot report to the service manager at {SOCKET}={socket}: {error}");
    }
}

fn send(socket: &OsStr, progress: Progress) -> io::Result<()> {
    let message = match progress {
        Progress::Ready => "READY=1",
        Progress::Stopping => "STOPPING=1",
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

    fn received(socket: &UnixDatagram) -> String {
        let mut message = [0; 100];
        let length = socket.recv(&mut message).expect("a message");
        String::from_utf8_lossy(&message[..length]).into_owned()
    }

    #[test]
    fn sockets_in_the_file_system_and_abstract_ones_receive_reports() {
        let folder = tempfile::tempdir().expect("a folder");
        let path = folder.path().join("notify");
        let socket = UnixDatagram::bind(&path).expect("a socket");
        send(path.as_os_str(), Progress::Ready).expect("sent");
        assert_eq!(received(&socket), "READY=1");

        let name = format!("highwater-test-{}", std::process::id());
        let address = SocketAddr::from_abstract_name(&name).expect("a name");
        let socket = UnixDatagram::bind_addr(&address).expect("a socket");
        send(OsStr::new(&format!("@{name}")), Progress::Stopping).expect("sent");
        assert_eq!(received(&socket), "STOPPING=1");
    }

    #[test]
    fn a_missing_service_manager_is_an_error_and_no_panic() {
        for socket in ["/nowhere/notify", "@", "vsock:2:1234", &"x".repeat(200)] {
            assert!(
                send(OsStr::new(socket), Progress::Ready).is_err(),
                "{socket}"
            );
        }
    }
}
