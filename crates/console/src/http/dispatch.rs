//! Authenticates a request, reads its body, and runs its handler on a worker thread.

use std::cell::Cell;
use std::sync::Arc;
use std::time::{Duration, Instant};

use axum::body::{Body, HttpBody as _};
use axum::extract::Request;
use axum::http::request::Parts;
use axum::http::{Method, StatusCode, Uri};
use axum::response::Response;
use bytes::Bytes;
use tokio::sync::{Semaphore, SemaphorePermit};
use tokio::task::spawn_blocking;
use tokio::time::timeout;

use super::listener::Peer;
use super::{Server, budget, guard, response, stream};
use crate::context::Context;
use crate::error::Error;
use crate::fields::{Fields, url};
use crate::login::{LoginHandler, LoginRequest};
use crate::openapi;
use crate::routes::{Kind, Reply, Route};
use crate::ui::{self, layout};

pub(crate) const BODY_BYTES_MAX: usize = 2 << 20;
const LOGIN_BODY_BYTES_MAX: usize = 32 << 10;
const BODY_TIMEOUT: Duration = Duration::from_secs(10);
const QUEUE_TIMEOUT: Duration = Duration::from_secs(10);

static WORKERS: Limit = Limit::new(24, "requests");
/// Separate from the workers, so that failed logins cannot delay users who are signed in.
static LOGINS: Limit = Limit::new(4, "logins");
/// Bounds the memory for request bodies.
static CHANGES: Limit = Limit::new(4, "changes");

/// A limit on concurrent operations, with a queue.
struct Limit {
    permits: Semaphore,
    count: usize,
    operations: &'static str,
}

impl Limit {
    const fn new(count: usize, operations: &'static str) -> Self {
        Self {
            permits: Semaphore::const_new(count),
            count,
            operations,
        }
    }

    async fn acquire(&'static self) -> Result<SemaphorePermit<'static>, Error> {
        match timeout(QUEUE_TIMEOUT, self.permits.acquire()).await {
            Ok(Ok(permit)) => Ok(permit),
            _ => Err(Error::busy(self.count, self.operations)),
        }
    }

    /// Runs blocking work. It counts towards the limit even after its client has disconnected.
    async fn run<T: Send + 'static>(
        &'static self,
        work: impl FnOnce() -> Result<T, Error> + Send + 'static,
    ) -> Result<T, Error> {
        let permit = self.acquire().await?;
        let work = || {
            fail_stop::injection_point("console-request");
            work()
        };
        let task =
            fail_stop::run_blocking(spawn_blocking, move || (fail_stop::catch(work), permit).0);
        task.await.flatten().ok_or_else(Error::internal)?
    }
}

pub(super) async fn handle(server: Arc<Server>, route: Arc<Route>, request: Request) -> Response {
    let (kind, uri) = (route.kind, request.uri().clone());
    try_handle(server, route, request)
        .await
        .unwrap_or_else(|error| match kind {
            Kind::Api => response::json_error(&error),
            Kind::Fragment => response::html(error.status, ui::problem(&error)),
            Kind::Page | Kind::Form if error.status == StatusCode::UNAUTHORIZED => {
                let next = uri
                    .path_and_query()
                    .map_or("", |it| it.as_str().trim_start_matches('/'));
                response::redirect(&url("login", &[("next", &next)]))
            }
            Kind::Page | Kind::Form => layout::respond_with_rejection("./", &error),
        })
}

async fn try_handle(
    server: Arc<Server>,
    route: Arc<Route>,
    request: Request,
) -> Result<Response, Error> {
    let (head, body) = request.into_parts();
    let (peer, query) = (peer_of(&head), query_of(&head)?);
    let is_change = head.method == Method::POST;
    match route.kind {
        Kind::Api if is_change => guard::check_content_type(&head.headers, "application/json")?,
        _ if is_change => guard::check_form(&head.headers)?,
        _ => {}
    }
    let limit = if head.headers.contains_key("authorization") {
        &LOGINS
    } else {
        &WORKERS
    };
    let is_read_only = server.config.read_only;
    let authenticate = move || {
        let caller = server.logins.authenticate(&head.headers, peer.address)?;
        peer.record_activity();
        Ok(caller)
    };
    let caller = limit.run(authenticate.clone()).await?;
    if is_read_only && (is_change || route.kind == Kind::Form) {
        let remedy = "Use the command line, or a console that allows changes.";
        return Err(Error::forbidden("this console is read-only", remedy));
    }
    let (permit, body) = match is_change {
        true => (
            Some(CHANGES.acquire().await?),
            read_body(body, BODY_BYTES_MAX).await?,
        ),
        false => (None, Bytes::new()),
    };
    let applies_change = is_change
        && matches!(route.kind, Kind::Api)
        && query
            .all("dry_run")
            .all(|it| it != "true" && !it.is_empty());
    let work = move || {
        let _permit = permit;
        let context = Context {
            caller,
            path: format!("./{}", route.path),
            query,
            is_read_only,
            uses_cache: matches!(route.kind, Kind::Page | Kind::Fragment),
            started: Instant::now(),
            freshness: Cell::default(),
        };
        run_handler(&route, &context, &body)
    };
    match WORKERS.run(work).await? {
        // A change that has been applied must not be reported as rejected.
        Reply::Complete(response) if applies_change => Ok(response),
        Reply::Complete(response) => budget::charge(response).await,
        // A stream ends when its user signs out or the credentials are revoked.
        Reply::Stream(mut source) => stream::respond(Box::new(move || {
            let events = source()?;
            authenticate().map(|_| events)
        })),
    }
}

fn run_handler(route: &Route, context: &Context, body: &[u8]) -> Result<Reply, Error> {
    if let Some(operation) = &route.operation {
        openapi::reject_unknown(operation.query, context.query.names())?;
    }
    (route.handler)(context, body).or_else(|error| match route.kind {
        Kind::Page | Kind::Form => Ok(Reply::Complete(layout::respond_with_error(context, &error))),
        Kind::Fragment | Kind::Api => Err(error),
    })
}

pub(super) async fn handle_login(
    server: Arc<Server>,
    handler: LoginHandler,
    request: Request,
) -> Response {
    let (head, body) = request.into_parts();
    let result = async {
        let fields = match head.method {
            Method::POST => {
                guard::check_form(&head.headers)?;
                Fields::decode(&read_body(body, LOGIN_BODY_BYTES_MAX).await?)?
            }
            _ => query_of(&head)?,
        };
        let request = LoginRequest {
            browser: peer_of(&head).address,
            headers: head.headers,
            fields,
        };
        LOGINS.run(move || handler(&server.logins, &request)).await
    };
    result
        .await
        .unwrap_or_else(|error| layout::respond_with_rejection("./", &error))
}

pub(super) async fn reject_path(uri: Uri) -> Response {
    if uri.path().starts_with("/api/") {
        let error = Error::not_found(
            "there is no such route",
            "/api/v1/openapi.json lists the routes.",
        );
        return response::json_error(&error);
    }
    let depth = uri.path().matches('/').count().saturating_sub(1);
    let error = Error::not_found("there is no such page", "Check the address.");
    layout::respond_with_rejection(&format!("./{}", "../".repeat(depth)), &error)
}

pub(super) async fn reject_method(method: Method) -> Response {
    let message = format!("this route does not support the method {method}");
    let remedy = "Use GET to read and POST to make a change.";
    response::json_error(&Error::new(StatusCode::METHOD_NOT_ALLOWED, message, remedy))
}

fn peer_of(head: &Parts) -> Arc<Peer> {
    Arc::clone(head.extensions.get().expect("the listener adds the peer"))
}

fn query_of(head: &Parts) -> Result<Fields, Error> {
    Fields::decode(head.uri.query().unwrap_or_default().as_bytes())
}

async fn read_body(body: Body, limit: usize) -> Result<Bytes, Error> {
    let too_large = |size: &str| {
        let message = format!("the request body has {size} bytes, and the limit is {limit}");
        Error::new(
            StatusCode::PAYLOAD_TOO_LARGE,
            message,
            "Send less, or use the command line.",
        )
    };
    let declared = body.size_hint().lower();
    if declared > limit as u64 {
        return Err(too_large(&declared.to_string()));
    }
    match timeout(BODY_TIMEOUT, axum::body::to_bytes(body, limit)).await {
        Ok(result) => result.map_err(|_| too_large("too many")),
        Err(_) => {
            let message = format!("the request body did not arrive within {BODY_TIMEOUT:?}");
            Err(Error::new(
                StatusCode::REQUEST_TIMEOUT,
                message,
                "Try again.",
            ))
        }
    }
}
