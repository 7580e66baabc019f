//! An HTTP client with cookies, for one console.

use std::collections::BTreeMap;
use std::net::{Ipv4Addr, SocketAddr, TcpStream};
use std::sync::{Arc, Mutex};

use base64ct::{Base64, Encoding as _};
use rustix::net::{AddressFamily, SocketFlags, SocketType};
use serde_json::Value;
use tls::rustls::{ClientConfig, ClientConnection, StreamOwned};

use super::http::Stream;
use super::{Form, Request, Response, TIMEOUT, encode_pairs, wait_for};

/// Returns a configuration that trusts the PEM-encoded `certificates`.
pub(crate) fn client_tls(certificates: &str) -> Arc<ClientConfig> {
    let config = tls::client_config(tls::ClientTls {
        trusted: tls::trusted(certificates.as_bytes(), None).expect("certificates"),
        revocation_lists: None,
        identity: None,
        verifies_host: true,
        offered: tls::EnabledProtocols::default(),
    });
    config.expect("a TLS configuration")
}

pub(crate) struct Browser {
    pub(crate) address: SocketAddr,
    /// The scheme and the host, such as `http://127.0.0.1:9080`.
    pub(crate) origin: String,
    /// The path that relative targets are resolved against.
    pub(crate) base: String,
    /// The loopback address to connect from.
    pub(crate) source: Ipv4Addr,
    tls: Option<Arc<ClientConfig>>,
    authorization: Option<String>,
    cookies: Mutex<BTreeMap<String, String>>,
}

impl Browser {
    /// `url` has the form `SCHEME://IP:PORT/`.
    pub(crate) fn new(url: &str) -> Self {
        let origin = url.trim_end_matches('/');
        let (_, address) = origin.split_once("://").expect("a URL");
        Self {
            address: address.parse().expect("an address"),
            origin: origin.to_owned(),
            base: "/".to_owned(),
            source: Ipv4Addr::LOCALHOST,
            tls: None,
            authorization: None,
            cookies: Mutex::default(),
        }
    }

    /// Uses HTTPS, and trusts the PEM-encoded `certificates`.
    pub(crate) fn with_trust(mut self, certificates: &str) -> Self {
        self.tls = Some(client_tls(certificates));
        self
    }

    pub(crate) fn with_basic(self, user: &str, password: &str) -> Self {
        let encoded = Base64::encode_string(format!("{user}:{password}").as_bytes());
        self.with_authorization(format!("Basic {encoded}"))
    }

    pub(crate) fn with_authorization(mut self, header: String) -> Self {
        self.authorization = Some(header);
        self
    }

    /// Builds a request with the headers that a browser would send.
    pub(crate) fn request(&self, method: &str, target: &str) -> Request<'_> {
        let target = target.strip_prefix(&self.origin).unwrap_or(target);
        let base = if target.starts_with('/') {
            ""
        } else {
            &self.base
        };
        let (_, host) = self.origin.split_once("://").expect("a URL");
        let headers = [
            ("host", Some(host.to_owned())),
            ("connection", Some("close".to_owned())),
            ("origin", (method != "GET").then(|| self.origin.clone())),
            ("cookie", Some(self.cookies()).filter(|it| !it.is_empty())),
            ("authorization", self.authorization.clone()),
        ];
        let headers = headers
            .into_iter()
            .filter_map(|(name, value)| Some((name.to_owned(), value?)));
        Request {
            browser: self,
            line: format!("{method} {base}{}", target.trim_start_matches("./")),
            headers: headers.collect(),
            body: Vec::new(),
        }
    }

    pub(crate) fn get(&self, target: &str) -> Response {
        self.request("GET", target).send()
    }

    /// Requests a page that must load, until it is complete.
    #[track_caller]
    pub(crate) fn page(&self, target: &str) -> Response {
        wait_for(target, || {
            Some(self.get(target)).filter(|it| !it.is_loading())
        })
        .assert_status(200)
    }

    /// Sends a GET request that must succeed. `target` is relative to `/api/v1/`.
    #[track_caller]
    pub(crate) fn api(&self, target: &str) -> Value {
        self.page(&format!("api/v1/{target}")).json()
    }

    /// Sends a change. `target` is relative to `/api/v1/`.
    pub(crate) fn post_api(&self, target: &str, body: &Value) -> Response {
        self.request("POST", &format!("api/v1/{target}"))
            .json(body)
            .send()
    }

    pub(crate) fn form_request(&self, form: &Form) -> Request<'_> {
        let fields = encode_pairs(&form.fields);
        if !form.is_post {
            return self.request("GET", &format!("{}?{fields}", form.action));
        }
        self.request("POST", &form.action)
            .body("application/x-www-form-urlencoded", fields)
    }

    pub(crate) fn submit(&self, form: &Form) -> Response {
        self.form_request(form).send()
    }

    /// Follows a redirect. Other responses are returned unchanged.
    pub(crate) fn follow(&self, response: Response) -> Response {
        match response.header("location") {
            Some(location) => self.get(location),
            None => response,
        }
    }

    /// Submits the login form.
    #[track_caller]
    pub(crate) fn sign_in(&self, user: &str, password: &str) -> Response {
        let form = self.page("login").form("login");
        self.submit(&form.with(&[("user", user), ("password", password)]))
    }

    /// Opens the form of a change, fills in `fields` and returns the preview.
    #[track_caller]
    pub(crate) fn preview(&self, target: &str, fields: &[(&str, &str)]) -> Response {
        self.submit(&self.page(target).form(target).with(fields))
    }

    /// Confirms a preview, and returns the next page. `confirmation` is the name to type for a
    /// destructive change.
    #[track_caller]
    pub(crate) fn apply(&self, preview: &Response, confirmation: &str) -> Response {
        let form = preview
            .apply_form()
            .with(&[("_confirmation", confirmation)]);
        self.follow(self.submit(&form))
    }

    /// Returns the value of the `Cookie` header.
    pub(crate) fn cookies(&self) -> String {
        let cookies = self.cookies.lock().expect("not poisoned");
        let pairs = cookies
            .iter()
            .map(|(name, value)| format!("{name}={value}"));
        pairs.collect::<Vec<_>>().join("; ")
    }

    pub(super) fn store_cookies(&self, response: &Response) {
        let mut cookies = self.cookies.lock().expect("not poisoned");
        for (_, cookie) in response.headers.iter().filter(|it| it.0 == "set-cookie") {
            let pair = cookie.split(';').next().and_then(|it| it.split_once('='));
            match pair.expect("a cookie") {
                (name, "") => cookies.remove(name),
                (name, value) => cookies.insert(name.to_owned(), value.to_owned()),
            };
        }
    }

    pub(crate) fn connect_tcp(&self) -> TcpStream {
        let socket = rustix::net::socket_with(
            AddressFamily::INET,
            SocketType::STREAM,
            SocketFlags::CLOEXEC,
            None,
        );
        let socket = socket.expect("a socket");
        rustix::net::bind(&socket, &SocketAddr::from((self.source, 0))).expect("bound");
        rustix::net::connect(&socket, &self.address).expect("connected");
        let stream = TcpStream::from(socket);
        stream.set_read_timeout(Some(TIMEOUT)).expect("a timeout");
        stream
    }

    pub(super) fn connect(&self) -> Box<dyn Stream> {
        let Some(config) = self.tls.clone() else {
            return Box::new(self.connect_tcp());
        };
        let connection = ClientConnection::new(config, self.address.ip().into());
        Box::new(StreamOwned::new(
            connection.expect("a TLS client"),
            self.connect_tcp(),
        ))
    }
}
