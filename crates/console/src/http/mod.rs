//! The HTTP server: connections, defences against other sites, and dispatch to the handlers.

mod assets;
mod budget;
mod dispatch;
mod guard;
mod listener;
pub(crate) mod response;
mod stream;

use std::net::SocketAddr;
use std::sync::Arc;
use std::time::{Duration, Instant};

use axum::Router;
use axum::extract::{Request, State};
use axum::http::Method;
use axum::routing::{MethodFilter, get, on};
use tokio::net::TcpListener;

use crate::Config;
use crate::login::{self, Logins};
use crate::routes::Routes;

pub(crate) use assets::asset_url;
pub(crate) use dispatch::BODY_BYTES_MAX;
pub(crate) use guard::header;
pub(crate) use response::Download;
pub(crate) use stream::{Event, EventSource};

const EXPIRY_INTERVAL: Duration = Duration::from_secs(15);

/// The state that all requests share.
pub(crate) struct Server {
    pub(crate) config: Arc<Config>,
    pub(crate) address: SocketAddr,
    pub(crate) logins: Logins,
}

impl Server {
    pub(crate) fn new(config: Config, address: SocketAddr) -> Self {
        let config = Arc::new(config);
        Self {
            logins: Logins::new(Arc::clone(&config), address.port()),
            config,
            address,
        }
    }
}

pub(crate) async fn serve(listener: TcpListener, server: Arc<Server>) {
    let expire = async {
        loop {
            tokio::time::sleep(EXPIRY_INTERVAL).await;
            fail_stop::injection_point("console");
            server.logins.expire(Instant::now());
        }
    };
    tokio::join!(
        listener::accept(listener, router(&server), &server.config),
        expire
    );
}

/// Returns the routes that need no authentication.
pub(crate) fn public_routes() -> impl Iterator<Item = (Method, &'static str)> {
    let assets = assets::ASSETS.iter().map(|asset| (Method::GET, asset.path));
    assets.chain(login::ROUTES.map(|(method, path, _)| (method, path)))
}

fn router(server: &Arc<Server>) -> Router {
    let filter = |method: &Method| match *method {
        Method::POST => MethodFilter::POST,
        _ => MethodFilter::GET,
    };
    let mut router = Router::new();
    for asset in &assets::ASSETS {
        router = router.route(&format!("/{}", asset.path), get(async || asset.response()));
    }
    for (method, path, handler) in login::ROUTES {
        let handler =
            move |State(server), request: Request| dispatch::handle_login(server, handler, request);
        router = router.route(&format!("/{path}"), on(filter(&method), handler));
    }
    for route in Routes::all().0.into_iter().map(Arc::new) {
        let (path, filter) = (format!("/{}", route.path), filter(&route.method));
        let handler = move |State(server), request: Request| {
            dispatch::handle(server, Arc::clone(&route), request)
        };
        router = router.route(&path, on(filter, handler));
    }
    router
        .fallback(dispatch::reject_path)
        .method_not_allowed_fallback(dispatch::reject_method)
        .with_state(Arc::clone(server))
}
