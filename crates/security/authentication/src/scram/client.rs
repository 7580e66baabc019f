//! The client side of SCRAM.

use std::num::NonZeroU32;

use super::keys::{Hash, ITERATIONS_MIN, ScramKeys, proof};
use super::messages::{ClientFinal, ClientFirst, ServerFirst, base64, parse_server_signature};
use crate::client::SaslClientError;
use crate::secret::{Secret, constant_time_eq};

/// Maximum iteration count accepted from a server, which bounds the client's CPU time. Far above
/// Kafka's limit.
const SERVER_ITERATIONS_MAX: u32 = 1_000_000;

#[derive(Debug)]
pub(crate) struct ScramClient {
    hash: Hash,
    password: Secret,
    nonce: String,
    /// The client-first message without its GS2 header, as it is signed.
    client_first_bare: String,
    /// The expected server signature, once the proof has been sent.
    expected_signature: Option<Vec<u8>>,
}

impl ScramClient {
    pub(crate) fn new(
        hash: Hash,
        user: &str,
        password: Secret,
        is_token: bool,
        nonce: String,
    ) -> Self {
        Self {
            hash,
            password,
            client_first_bare: ClientFirst::write(user, &nonce, is_token),
            nonce,
            expected_signature: None,
        }
    }

    pub(crate) fn first_message(&self) -> Vec<u8> {
        format!("n,,{}", self.client_first_bare).into_bytes()
    }

    /// Returns the next message, or `None` once the server's signature is verified.
    pub(crate) fn handle_message(
        &mut self,
        message: &[u8],
    ) -> Result<Option<Vec<u8>>, SaslClientError> {
        let message = std::str::from_utf8(message)
            .map_err(|_| SaslClientError("the server does not speak SCRAM".to_owned()))?;
        match &self.expected_signature {
            None => self.build_proof_message(message).map(Some),
            Some(expected) => {
                let signature = parse_server_signature(message).map_err(SaslClientError)?;
                match constant_time_eq(expected, &signature) {
                    true => Ok(None),
                    false => Err(SaslClientError(
                        "the server signature is invalid: the server does not know the password"
                            .to_owned(),
                    )),
                }
            }
        }
    }

    fn build_proof_message(&mut self, message: &str) -> Result<Vec<u8>, SaslClientError> {
        let Some(server) = ServerFirst::read(message) else {
            return Err(SaslClientError(
                "the server does not speak SCRAM".to_owned(),
            ));
        };
        let nonce_matches =
            server.nonce.len() > self.nonce.len() && server.nonce.starts_with(&self.nonce);
        if !nonce_matches {
            return Err(SaslClientError(
                "the server nonce does not match the client nonce".to_owned(),
            ));
        }
        let allowed = ITERATIONS_MIN..=SERVER_ITERATIONS_MAX;
        let iterations = NonZeroU32::new(server.iterations);
        let Some(iterations) = iterations.filter(|count| allowed.contains(&count.get())) else {
            return Err(SaslClientError(format!(
                "the server requires {} iterations, but only {ITERATIONS_MIN} to \
                 {SERVER_ITERATIONS_MAX} are allowed",
                server.iterations
            )));
        };
        let salted = self
            .hash
            .salt_password(&self.password.0, &server.salt, iterations);
        let without_proof = ClientFinal::write(server.nonce);
        let messages = format!("{},{message},{without_proof}", self.client_first_bare);
        let proof = proof(self.hash, &salted, messages.as_bytes());
        let keys =
            ScramKeys::from_salted_password(self.hash, &salted, server.salt, server.iterations);
        self.expected_signature = Some(self.hash.sign(&keys.server_key, messages.as_bytes()));
        Ok(format!("{without_proof},p={}", base64(&proof)).into_bytes())
    }
}
