//! The four messages of a SCRAM exchange, as the server and the client parse them.

use std::num::NonZeroU32;
use std::sync::LazyLock;

use authentication::{
    Bearer, CredentialStore, Credentials, DelegationToken, Hash, ITERATIONS_MIN, Mechanism,
    SaslClient, SaslServer, ScramKeys, Secret, Step,
};
use bytes::Bytes;

use super::Target;
use crate::mutation::{Random, mutate};

pub(super) const SCRAM: Target = Target {
    name: "scram",
    about: "SCRAM messages of clients and servers",
    generate,
    parse,
    alloc_per_input_byte: 64,
    base_alloc_bytes: 64 << 10,
};

const HASH: Hash = Hash::Sha256;
const USER: &str = "a,b=c";
const PASSWORD: &str = "secret";

struct SingleUserStore(ScramKeys);

impl CredentialStore for SingleUserStore {
    fn has_password(&self, _: &str, _: &str) -> bool {
        false
    }

    fn scram_keys(&self, _: Hash, user: &str) -> Option<ScramKeys> {
        (user == USER).then(|| self.0.clone())
    }

    fn delegation_token(&self, _: Hash, _: &str) -> Option<DelegationToken> {
        None
    }

    fn validate_bearer_token(&self, _: &str) -> Result<Bearer, String> {
        Err("not enabled".to_owned())
    }
}

static USERS: LazyLock<SingleUserStore> = LazyLock::new(|| {
    let iterations = NonZeroU32::new(ITERATIONS_MIN).expect("not zero");
    let salted = HASH.salt_password(PASSWORD, b"salt", iterations);
    SingleUserStore(ScramKeys::from_salted_password(
        HASH,
        &salted,
        b"salt".to_vec(),
        ITERATIONS_MIN,
    ))
});

/// The messages of a successful authentication, in order.
static TRANSCRIPT: LazyLock<Vec<Vec<u8>>> = LazyLock::new(|| {
    let (mut client, mut server) = new_client_and_server();
    let (mut transcript, mut next) = (Vec::new(), Some(client.initial_response()));
    while let Some(request) = next {
        let (Step::Continue(response) | Step::Done(response, _)) =
            server.evaluate_response(&request, &*USERS)
        else {
            panic!("a valid login is rejected");
        };
        next = client
            .evaluate_challenge(&response)
            .expect("a valid response");
        transcript.extend([request, response]);
    }
    transcript
});

fn new_client_and_server() -> (SaslClient, SaslServer) {
    let credentials = Credentials {
        mechanism: Mechanism::Scram(HASH),
        user: USER.to_owned(),
        password: Secret(PASSWORD.to_owned()),
        is_token: false,
    };
    let server = SaslServer::new(credentials.mechanism, "server".to_owned());
    (SaslClient::new(&credentials, "client".to_owned()), server)
}

/// Returns the index of a message, followed by its corrupted text.
fn generate(random: &mut Random) -> Vec<u8> {
    let index = *random.choose(&[0, 1, 2, 3]);
    let mut message = TRANSCRIPT[usize::from(index)].clone();
    mutate(random, &mut message);
    [vec![index], message].concat()
}

fn parse(input: &Bytes) -> bool {
    let (index, corrupt) = (usize::from(input[0]), &input[1..]);
    let mut messages: Vec<&[u8]> = TRANSCRIPT.iter().map(Vec::as_slice).collect();
    messages[index] = corrupt;
    let (mut client, mut server) = new_client_and_server();
    if index % 2 == 1 {
        return client.evaluate_challenge(messages[1]).is_ok()
            && client.evaluate_challenge(messages[3]).is_ok();
    }
    let has_challenge = matches!(
        server.evaluate_response(messages[0], &*USERS),
        Step::Continue(_)
    );
    let is_authenticated = matches!(
        server.evaluate_response(messages[2], &*USERS),
        Step::Done(..)
    );
    assert!(
        !is_authenticated || corrupt == TRANSCRIPT[index],
        "a modified message authenticates"
    );
    has_challenge && (index == 0 || is_authenticated)
}
