//! `highwater user`: lists, adds and removes SCRAM users.

use std::io::{self, BufRead as _};
use std::num::NonZeroU32;

use authentication::{Hash, ITERATIONS_MIN};
use client::{Cluster, SaltedPassword};
use environment::Entropy as _;
use environment_os::OsEntropy;
use serde_json::json;

use super::Failure;
use super::arguments::{ScramMechanism, UserCommand};
use super::confirm::{self, Prompt};
use super::output::Output;

pub(crate) fn run(
    command: &UserCommand,
    cluster: &mut Cluster,
    output: &Output,
) -> Result<(), Failure> {
    match command {
        UserCommand::List => {
            let users = views::user::list(cluster)?;
            if output.is_json() {
                return output.print_view(&users);
            }
            let rows = users
                .into_iter()
                .map(|it| vec![it.user.into(), it.mechanism.into(), it.iterations.into()]);
            output.print_rows(&["user", "mechanism", "iterations"], rows.collect())
        }
        UserCommand::Add { name, mechanism } => {
            let hash = match mechanism {
                ScramMechanism::Sha256 => Hash::Sha256,
                ScramMechanism::Sha512 => Hash::Sha512,
            };
            cluster.set_password(name, &salt_password(hash, &read_password()?))?;
            output.print_result(&format!("added: {name}"), &json!({"added": name}))
        }
        UserCommand::Remove { name, confirmation } => {
            let users = cluster.users()?.into_iter();
            let credentials = users.filter(|user| user.name == *name);
            let mechanisms: Vec<i8> = credentials.map(|user| user.mechanism).collect();
            if mechanisms.is_empty() {
                let reason = format!("there is no such user: {name}");
                return Err(Failure::new(super::failure::REJECTED, reason, ""));
            }
            if confirmation.dry_run {
                let value = json!({"removed": name, "dry_run": true});
                return output.print_result(&format!("would remove: {name}"), &value);
            }
            let prompt = Prompt::new(format!("Remove user {name}?")).detail(format!(
                "{name} can no longer authenticate with SCRAM; its ACLs remain"
            ));
            confirm::ask(cluster, confirmation.yes, |_| Ok(Some(prompt)))?;
            cluster.remove_user(name, &mechanisms)?;
            output.print_result(&format!("removed: {name}"), &json!({"removed": name}))
        }
    }
}

/// Reads the password from standard input. A command-line argument would be visible to other users
/// of the machine.
fn read_password() -> Result<String, Failure> {
    let mut line = String::new();
    io::stdin().lock().read_line(&mut line)?;
    let password = line.trim_end_matches(['\r', '\n']);
    match password {
        "" => Err(Failure::usage(
            "expected a password on the first line of standard input",
        )),
        password => Ok(password.to_owned()),
    }
}

fn salt_password(hash: Hash, password: &str) -> SaltedPassword {
    let mut salt = [0; 16];
    OsEntropy.fill(&mut salt);
    let iterations = NonZeroU32::new(ITERATIONS_MIN).unwrap_or(NonZeroU32::MIN);
    SaltedPassword {
        mechanism: hash.number(),
        iterations: iterations.get(),
        salted: hash.salt_password(password, &salt, iterations),
        salt: salt.to_vec(),
    }
}
