//! Runs `highwater console` and sends HTTP requests to it.

use std::io::{self, BufRead as _, BufReader, Read as _, Write as _};
use std::net::{SocketAddr, TcpStream};

use conformance::Failure;
use conformance::harness::brokers::BrokerKind;
use conformance::harness::cluster::{Cluster, until};
use conformance::harness::ports::free_address;
use conformance::harness::process::{BackgroundProcess, Run};

use super::STEP_TIMEOUT;

/// A console and a login to it. Dropping it kills the process.
pub(super) struct Console {
    pub(super) process: BackgroundProcess,
    pub(super) session: Session,
}

impl Console {
    pub(super) fn start(cluster: &Cluster) -> Result<Self, Failure> {
        let BrokerKind::Highwater(binary) = cluster.kind() else {
            return Err("the console benchmark needs Highwater".to_owned());
        };
        let address = free_address()?;
        let port = address.port().to_string();
        let log = tempfile::NamedTempFile::new_in(cluster.dir()).map_err(|it| it.to_string())?;
        let process = Run::new(binary)
            .args(["console", "-b", &cluster.bootstrap(), "--port", &port])
            .start(log.path())?;
        let link = until(STEP_TIMEOUT, "the console prints its link", || {
            let output = process.log_text();
            let link = between(&output, &format!("{address}/"), "\n");
            Ok(Some(link.ok_or(output.as_str())?.to_owned()))
        })?;
        let mut session = Session {
            address,
            cookie: String::new(),
            connection: None,
        };
        session.get(&link)?;
        Ok(Self { process, session })
    }
}

/// An HTTP client that keeps its cookie and reuses its connection, as a browser does.
pub(super) struct Session {
    address: SocketAddr,
    cookie: String,
    connection: Option<BufReader<TcpStream>>,
}

impl Session {
    /// Returns a client with the same login and its own connection.
    pub(super) fn fork(&self) -> Self {
        Self {
            address: self.address,
            cookie: self.cookie.clone(),
            connection: None,
        }
    }

    /// Returns the response body. Status 503 is not an error, because such pages reload themselves.
    pub(super) fn get(&mut self, path: &str) -> Result<String, Failure> {
        // Retry once, because the console closes idle connections.
        let response = self.send(path).or_else(|_| self.send(path));
        let (head, body) = response.map_err(|error| format!("GET /{path}: {error}"))?;
        match (
            between(&head, " ", " "),
            between(&head, "set-cookie: ", ";"),
        ) {
            (_, Some(cookie)) => cookie.clone_into(&mut self.cookie),
            (Some("200" | "202" | "503"), None) => {}
            _ => return Err(format!("GET /{path}: {head}{body}")),
        }
        Ok(body)
    }

    /// Returns the head and the body of the response.
    fn send(&mut self, path: &str) -> io::Result<(String, String)> {
        let mut connection = match self.connection.take() {
            Some(connection) => connection,
            None => BufReader::new(TcpStream::connect(self.address)?),
        };
        let Self {
            address, cookie, ..
        } = self;
        let request =
            format!("GET /{path} HTTP/1.1\r\nHost: {address}\r\nCookie: {cookie}\r\n\r\n");
        connection.get_ref().set_read_timeout(Some(STEP_TIMEOUT))?;
        connection.get_mut().write_all(request.as_bytes())?;
        let mut head = String::new();
        while connection.read_line(&mut head)? > "\r\n".len() {}
        let length = between(&head, "content-length: ", "\r").and_then(|it| it.parse().ok());
        let mut body = vec![0; length.ok_or_else(|| io::Error::other("no Content-Length"))?];
        connection.read_exact(&mut body)?;
        self.connection = Some(connection);
        Ok((head, String::from_utf8(body).map_err(io::Error::other)?))
    }
}

/// Returns the text between the first `start` and the following `end`.
pub(super) fn between<'a>(text: &'a str, start: &str, end: &str) -> Option<&'a str> {
    Some(text.split_once(start)?.1.split_once(end)?.0)
}
