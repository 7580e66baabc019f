//! Tests the dialer with loopback listeners and a fake name server.

use std::net::TcpListener;
use std::task::{Context, Waker};

use fail_stop::{Condvar, Mutex};
use tokio::sync::watch;

use super::resolver::LOOKUPS_MAX;
use super::*;

/// Timeout that keeps a failing test from hanging.
const TEST_TIMEOUT: Duration = Duration::from_secs(20);
const HOST: &str = "broker.test";
const FIRST_IP: &str = "127.0.0.2";
const SECOND_IP: &str = "127.0.0.3";

#[derive(Clone)]
enum LookupBehavior {
    Resolve(Vec<&'static str>),
    Fail,
    Hang,
}

struct NameServer {
    behavior: Mutex<LookupBehavior>,
    changed: Condvar,
    lookups: watch::Sender<usize>,
}

impl NameServer {
    fn lookup(&self) -> io::Result<Vec<SocketAddr>> {
        self.lookups.send_modify(|lookups| *lookups += 1);
        let is_hanging = |behavior: &mut LookupBehavior| matches!(behavior, LookupBehavior::Hang);
        let behavior = self.changed.wait_while(self.behavior.lock(), is_hanging);
        match &*behavior {
            LookupBehavior::Resolve(ips) => Ok(ips.iter().map(|ip| address(ip, 0)).collect()),
            LookupBehavior::Fail | LookupBehavior::Hang => Err(io::Error::other("no such host")),
        }
    }
}

struct Fixture {
    dialer: Dialer,
    name_server: Arc<NameServer>,
    endpoint: Endpoint,
    /// Keeps other tests from being assigned the port.
    _reserved: TcpListener,
}

impl Fixture {
    fn new(behavior: LookupBehavior) -> Self {
        let name_server = Arc::new(NameServer {
            behavior: Mutex::new(behavior),
            changed: Condvar::new(),
            lookups: watch::Sender::new(0),
        });
        let server = Arc::clone(&name_server);
        let reserved = TcpListener::bind("127.0.0.1:0").expect("a free port");
        let port = reserved.local_addr().expect("an address").port();
        let host = HOST.to_owned();
        Self {
            dialer: Dialer::with_lookup(Arc::new(move |_| server.lookup()), &Handle::current()),
            name_server,
            endpoint: Endpoint { host, port },
            _reserved: reserved,
        }
    }

    /// Creates a fixture with `FIRST_IP` in the address cache, then switches the name server to
    /// `behavior`.
    async fn with_cache(behavior: LookupBehavior) -> Self {
        let fixture = Self::new(LookupBehavior::Resolve(vec![FIRST_IP]));
        let result = fixture.dialer.resolver.lookup(HOST).result().await;
        result.expect("the name resolves");
        fixture.set_behavior(behavior);
        fixture
    }

    fn set_behavior(&self, behavior: LookupBehavior) {
        *self.name_server.behavior.lock() = behavior;
        self.name_server.changed.notify_all();
    }

    fn listen(&self, ip: &str) -> TcpListener {
        TcpListener::bind(address(ip, self.endpoint.port)).expect("a free address")
    }

    /// Returns a listener that drops connection attempts because its backlog is full.
    fn listen_silently(&self, ip: &str) -> (TcpListener, std::net::TcpStream) {
        let listener = self.listen(ip);
        rustix::net::listen(&listener, 0).expect("the backlog shrinks");
        let filler = std::net::TcpStream::connect(address(ip, self.endpoint.port));
        (listener, filler.expect("one connection fits"))
    }

    async fn dial(&self, failed_dials: usize) -> Result<DialedConnection, DialError> {
        within_timeout(self.dialer.dial(&self.endpoint, failed_dials)).await
    }

    async fn connected_ip(&self, failed_dials: usize) -> String {
        let dialed = self.dial(failed_dials).await.expect("a connection");
        let address = dialed.stream.peer_addr().expect("an address");
        address.ip().to_string()
    }

    async fn dial_error(&self) -> DialError {
        self.dial(0).await.err().expect("no connection")
    }

    async fn wait_for_lookups(&self, count: usize) {
        let mut lookups = self.name_server.lookups.subscribe();
        let reached = within_timeout(lookups.wait_for(|lookups| *lookups >= count)).await;
        reached.expect("the name server exists");
    }
}

impl Drop for Fixture {
    /// Unblocks the hanging lookups, because runtime shutdown waits for them.
    fn drop(&mut self) {
        self.set_behavior(LookupBehavior::Fail);
    }
}

fn address(ip: &str, port: u16) -> SocketAddr {
    SocketAddr::new(ip.parse().expect("an IP address"), port)
}

async fn within_timeout<T>(future: impl Future<Output = T>) -> T {
    let result = tokio::time::timeout(TEST_TIMEOUT, future).await;
    result.expect("the future completes")
}

#[tokio::test]
async fn cached_address_is_used_when_the_lookup_hangs_or_fails() {
    for behavior in [LookupBehavior::Hang, LookupBehavior::Fail] {
        let fixture = Fixture::with_cache(behavior).await;
        let _listener = fixture.listen(FIRST_IP);
        assert_eq!(fixture.connected_ip(0).await, FIRST_IP);
    }
}

#[tokio::test]
async fn refusal_by_stale_cached_address_is_not_reported_as_refused() {
    for behavior in [LookupBehavior::Hang, LookupBehavior::Fail] {
        let error = Fixture::with_cache(behavior).await.dial_error().await;
        assert!(!error.is_refused());
        assert!(error.to_string().contains("at cached address 127.0.0.2"));
    }
}

#[tokio::test]
async fn refusal_by_all_current_addresses_is_reported_as_refused() {
    let fixture = Fixture::new(LookupBehavior::Resolve(vec![FIRST_IP, SECOND_IP]));
    assert!(fixture.dial_error().await.is_refused());
}

#[tokio::test]
async fn lookup_error_is_reported() {
    let error = Fixture::new(LookupBehavior::Fail).dial_error().await;
    assert!(!error.is_refused());
    assert_eq!(
        error.to_string(),
        "the host name does not resolve: no such host"
    );
}

#[tokio::test]
async fn second_address_is_used_when_the_first_is_silent() {
    let fixture = Fixture::new(LookupBehavior::Resolve(vec![FIRST_IP, SECOND_IP]));
    let _listeners = (fixture.listen_silently(FIRST_IP), fixture.listen(SECOND_IP));
    assert_eq!(fixture.connected_ip(0).await, SECOND_IP);
}

#[tokio::test]
async fn dial_after_a_failure_starts_with_the_next_address() {
    let fixture = Fixture::new(LookupBehavior::Resolve(vec![FIRST_IP, SECOND_IP]));
    let _listeners = (fixture.listen(FIRST_IP), fixture.listen(SECOND_IP));
    assert_eq!(fixture.connected_ip(1).await, SECOND_IP);
}

#[tokio::test]
async fn pending_dial_switches_to_new_address_when_host_moves() {
    let fixture = Fixture::new(LookupBehavior::Resolve(vec![FIRST_IP]));
    let _listeners = (fixture.listen_silently(FIRST_IP), fixture.listen(SECOND_IP));
    let relocate = async {
        fixture.wait_for_lookups(2).await;
        fixture.set_behavior(LookupBehavior::Resolve(vec![SECOND_IP]));
    };
    let (ip, ()) = tokio::join!(fixture.connected_ip(0), relocate);
    assert_eq!(ip, SECOND_IP);
}

#[tokio::test]
async fn connection_is_closed_when_cached_address_is_outdated() {
    let fixture = Fixture::with_cache(LookupBehavior::Hang).await;
    let _listener = fixture.listen(FIRST_IP);
    let dialed = fixture.dial(0).await.expect("a connection");
    assert_eq!(
        rustix::net::sockopt::socket_keepalive(&dialed.stream),
        Ok(true)
    );
    fixture.set_behavior(LookupBehavior::Resolve(vec![SECOND_IP]));
    let error = within_timeout(dialed.address_change).await;
    assert_eq!(
        error.to_string(),
        "broker.test has moved from 127.0.0.2 to 127.0.0.3"
    );
}

#[tokio::test]
async fn connection_stays_open_when_lookup_confirms_cached_address() {
    let fixture = Fixture::with_cache(LookupBehavior::Hang).await;
    let _listener = fixture.listen(FIRST_IP);
    let mut dialed = fixture.dial(0).await.expect("a connection");
    let mut lookup = fixture.dialer.resolver.lookup(HOST);
    fixture.set_behavior(LookupBehavior::Resolve(vec![SECOND_IP, FIRST_IP]));
    lookup.result().await.expect("the name resolves");
    let mut context = Context::from_waker(Waker::noop());
    assert!(
        dialed
            .address_change
            .as_mut()
            .poll(&mut context)
            .is_pending()
    );
}

#[tokio::test]
async fn refresh_updates_the_cache_without_a_dial() {
    let fixture = Fixture::with_cache(LookupBehavior::Resolve(vec![SECOND_IP])).await;
    fixture.dialer.resolver.refresh_all().await;
    assert_eq!(
        fixture.dialer.resolver.cached_addresses(HOST),
        [address(SECOND_IP, 0)]
    );
}

#[tokio::test]
async fn concurrent_dns_lookups_are_limited() {
    let fixture = Fixture::new(LookupBehavior::Hang);
    let resolver = &fixture.dialer.resolver;
    let hosts = (0..LOOKUPS_MAX * 2).map(|number| format!("broker-{number}.test"));
    let lookups: Vec<Lookup> = hosts
        .flat_map(|host| [resolver.lookup(&host), resolver.lookup(&host)])
        .collect();
    fixture.wait_for_lookups(LOOKUPS_MAX).await;
    assert_eq!(*fixture.name_server.lookups.borrow(), LOOKUPS_MAX);
    fixture.set_behavior(LookupBehavior::Resolve(vec![FIRST_IP]));
    for mut lookup in lookups {
        lookup.result().await.expect("the name resolves");
    }
    assert_eq!(*fixture.name_server.lookups.borrow(), LOOKUPS_MAX * 2);
}

#[test]
fn addresses_are_interleaved_by_ip_family() {
    let addresses = |ips: &[&str]| ips.iter().map(|ip| address(ip, 0)).collect::<Vec<_>>();
    let resolved = addresses(&["::1", "::2", "::1", "::3", "::4", FIRST_IP, SECOND_IP]);
    let expected = addresses(&["::1", FIRST_IP, "::2", SECOND_IP, "::3", "::4"]);
    assert_eq!(interleave_families(&resolved), expected);
}
