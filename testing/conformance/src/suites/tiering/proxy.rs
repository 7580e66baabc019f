//! A loopback proxy that adds latency to every request, as a distant object store would.

use std::io::{self, Read as _, Write as _};
use std::net::{Shutdown, SocketAddr, TcpListener, TcpStream};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, OnceLock, mpsc};
use std::thread;
use std::time::{Duration, Instant};

use crate::Failure;

const CHUNK_BYTES: usize = 256 << 10;
const QUEUED_CHUNKS_MAX: usize = 128;

#[derive(Default)]
struct State {
    latency: OnceLock<Duration>,
    is_stopped: AtomicBool,
}

/// Accepts connections until it is dropped.
pub(super) struct Proxy {
    pub(super) address: SocketAddr,
    state: Arc<State>,
}

impl Proxy {
    /// Starts a proxy that adds no latency yet.
    pub(super) fn start(server: SocketAddr) -> Result<Self, Failure> {
        let listener = TcpListener::bind("127.0.0.1:0").map_err(|error| error.to_string())?;
        let address = listener.local_addr().map_err(|error| error.to_string())?;
        let state = Arc::new(State::default());
        let shared = Arc::clone(&state);
        thread::spawn(move || {
            let clients = listener.incoming().flatten();
            for client in clients.take_while(|_| !shared.is_stopped.load(Ordering::Relaxed)) {
                let state = Arc::clone(&shared);
                thread::spawn(move || forward(&client, &TcpStream::connect(server)?, &state));
            }
        });
        Ok(Self { address, state })
    }

    pub(super) fn enable_latency(&self, latency: Duration) {
        self.state.latency.get_or_init(|| latency);
    }
}

impl Drop for Proxy {
    fn drop(&mut self) {
        self.state.is_stopped.store(true, Ordering::Relaxed);
        // Wakes the accepting thread.
        drop(TcpStream::connect(self.address));
    }
}

/// Forwards one connection until either side closes it. Only the client's bytes are delayed.
fn forward(mut client: &TcpStream, mut server: &TcpStream, state: &State) -> io::Result<()> {
    client.set_nodelay(true)?;
    server.set_nodelay(true)?;
    let (sender, chunks) = mpsc::sync_channel::<(Instant, Vec<u8>)>(QUEUED_CHUNKS_MAX);
    thread::scope(|scope| {
        scope.spawn(move || {
            let mut buffer = vec![0; CHUNK_BYTES];
            while let Ok(len @ 1..) = server.read(&mut buffer) {
                if client.write_all(&buffer[..len]).is_err() {
                    break;
                }
            }
            client.shutdown(Shutdown::Both)
        });
        scope.spawn(move || {
            let sent = chunks.into_iter().try_for_each(|(due, chunk)| {
                thread::sleep(due.saturating_duration_since(Instant::now()));
                server.write_all(&chunk)
            });
            server.shutdown(Shutdown::Both).and(sent)
        });
        let (sender, mut buffer) = (sender, vec![0; CHUNK_BYTES]);
        while let Ok(len @ 1..) = client.read(&mut buffer) {
            let due = Instant::now() + state.latency.get().copied().unwrap_or_default();
            if sender.send((due, buffer[..len].to_vec())).is_err() {
                break;
            }
        }
    });
    Ok(())
}
