//! Requests to what programs offer over HTTP.

use std::io::{Read as _, Write as _};
use std::net::{SocketAddr, TcpStream};
use std::time::Duration;

use crate::Failure;

/// Longest wait for more of an answer.
const READ_LIMIT: Duration = Duration::from_secs(30);

/// Sends JSON, or nothing where it is empty: the body of the answer.
///
/// # Errors
/// Nobody answers, or the status is not one of success.
pub(crate) fn send(
    method: &str,
    address: SocketAddr,
    path: &str,
    json: &str,
) -> Result<String, Failure> {
    let failed = |error: std::io::Error| format!("http://{address}{path}: {error}");
    let mut stream = TcpStream::connect(address).map_err(failed)?;
    stream.set_read_timeout(Some(READ_LIMIT)).map_err(failed)?;
    let head =
        format!("{method} {path} HTTP/1.0\r\nHost: {address}\r\nContent-Type: application/json");
    let request = format!("{head}\r\nContent-Length: {}\r\n\r\n{json}", json.len());
    stream.write_all(request.as_bytes()).map_err(failed)?;
    let mut answer = String::new();
    stream.read_to_string(&mut answer).map_err(failed)?;
    let (head, body) = answer.split_once("\r\n\r\n").unwrap_or((&answer, ""));
    let status = head.split(' ').nth(1).unwrap_or("no status");
    if status.starts_with('2') {
        Ok(body.to_owned())
    } else {
        Err(format!("http://{address}{path}: {status} {body}"))
    }
}
