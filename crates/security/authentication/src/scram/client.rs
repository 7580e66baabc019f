//! SCRAM at the end that proves who it is.

use std::num::NonZeroU32;

use super::keys::{Hash, ITERATIONS_MIN, ScramKeys, proof};
use super::messages::{ClientFinal, ClientFirst, ServerFirst, base64, server_signature};
use crate::attempt::Failed;
use crate::secret::{Secret, are_same};

/// Most iterations that a server may ask for: they cost this end time. Far above what Kafka allows.
const ITERATIONS_ASKED_MAX: u32 = 1_000_000;

#[derive(Debug)]
pub(crate) struct ScramClient {
    hash: Hash,
    password: Secret,
    nonce: String,
    /// The first message, as it is signed.
    first: String,
    /// What the server has to send at the end.
    expected: Option<Vec<u8>>,
}

impl ScramClient {
    pub(crate) fn new(
        hash: Hash,
        (user, password): (&str, Secret),
        is_token: bool,
        nonce: String,
    ) -> Self {
        Self {
            hash,
            password,
            first: ClientFirst::write(user, &nonce, is_token),
            nonce,
            expected: None,
        }
    }

    pub(crate) fn first(&self) -> Vec<u8> {
        format!("n,,{}", self.first).into_bytes()
    }

    /// The next message; none when the server has proven that it knows the password too.
    pub(crate) fn next(&mut self, message: &[u8]) -> Result<Option<Vec<u8>>, Failed> {
        let message = std::str::from_utf8(message)
            .map_err(|_| Failed("the server does not speak SCRAM".to_owned()))?;
        match &self.expected {
            None => self.prove(message).map(Some),
            Some(expected) => {
                let signature = server_signature(message).map_err(Failed)?;
                match are_same(expected, &signature) {
                    true => Ok(None),
                    false => Err(Failed(
                        "the server does not know the password: it is not the one that is meant"
                            .to_owned(),
                    )),
                }
            }
        }
    }

    fn prove(&mut self, message: &str) -> Result<Vec<u8>, Failed> {
        let Some(server) = ServerFirst::read(message) else {
            return Err(Failed("the server does not speak SCRAM".to_owned()));
        };
        let is_ours =
            server.nonce.len() > self.nonce.len() && server.nonce.starts_with(&self.nonce);
        if !is_ours {
            return Err(Failed(
                "the answer of the server is for another login".to_owned(),
            ));
        }
        let allowed = ITERATIONS_MIN..=ITERATIONS_ASKED_MAX;
        let iterations = NonZeroU32::new(server.iterations);
        let Some(iterations) = iterations.filter(|count| allowed.contains(&count.get())) else {
            return Err(Failed(format!(
                "the server asks for {} iterations, and {ITERATIONS_MIN} to {ITERATIONS_ASKED_MAX} are allowed",
                server.iterations
            )));
        };
        let salted = self.hash.salted(&self.password.0, &server.salt, iterations);
        let without_proof = ClientFinal::write(server.nonce);
        let messages = format!("{},{message},{without_proof}", self.first);
        let proof = proof(self.hash, &salted, messages.as_bytes());
        let keys = ScramKeys::of_salted(self.hash, &salted, server.salt, server.iterations);
        self.expected = Some(self.hash.sign(&keys.server_key, messages.as_bytes()));
        Ok(format!("{without_proof},p={}", base64(&proof)).into_bytes())
    }
}
