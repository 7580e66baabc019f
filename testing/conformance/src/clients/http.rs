//! A minimal HTTP client for REST and metrics endpoints.

use std::io::{Read as _, Write as _};
use std::net::{SocketAddr, TcpStream};
use std::time::Duration;

use crate::Failure;

const READ_TIMEOUT: Duration = Duration::from_secs(30);

/// Sends a request with a JSON body, which may be empty, and returns the response body. Fails
/// unless the status is 2xx.
pub fn send(method: &str, address: SocketAddr, path: &str, json: &str) -> Result<String, Failure> {
    let failed = |error: std::io::Error| format!("http://{address}{path}: {error}");
    let mut stream = TcpStream::connect(address).map_err(failed)?;
    stream
        .set_read_timeout(Some(READ_TIMEOUT))
        .map_err(failed)?;
    let head =
        format!("{method} {path} HTTP/1.0\r\nHost: {address}\r\nContent-Type: application/json");
    let request = format!("{head}\r\nContent-Length: {}\r\n\r\n{json}", json.len());
    stream.write_all(request.as_bytes()).map_err(failed)?;
    let mut response = String::new();
    stream.read_to_string(&mut response).map_err(failed)?;
    let (head, body) = response.split_once("\r\n\r\n").unwrap_or((&response, ""));
    let status = head.split(' ').nth(1).unwrap_or("no status");
    if status.starts_with('2') {
        Ok(body.to_owned())
    } else {
        Err(format!("http://{address}{path}: {status} {body}"))
    }
}
