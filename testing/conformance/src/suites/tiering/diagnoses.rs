//! Checks that `highwater config check` diagnoses a misconfigured object store without printing
//! credentials.

use std::path::Path;

use super::{TIERING_SETTINGS, list_bucket, temporary_directory};
use crate::Failure;
use crate::harness::brokers::BrokerKind;
use crate::harness::ports::free_address;
use crate::harness::process::Run;
use crate::report::Outcome;
use crate::tools::Minio;

const USABLE: &str = "Wrote, read, listed and deleted a test object";

pub fn run(kind: &BrokerKind, minio: &Minio) -> Result<Vec<Outcome>, Failure> {
    let BrokerKind::Highwater(program) = kind else {
        return Err("only Highwater has `config check`".into());
    };
    let temporary = temporary_directory()?;
    let dir = temporary.path();
    let (trusted, untrusted) = (dir.join("tls/certs"), dir.join("untrusted"));
    write_certificate(&trusted)?;
    write_certificate(&untrusted)?;
    let (plain, tls) = (
        minio.start(&dir.join("plain"))?,
        minio.start(&dir.join("tls"))?,
    );
    let (s3, file) = (
        Minio::broker_settings(plain.address),
        dir.join("server.properties"),
    );
    let node = format!(
        "listeners=PLAINTEXT://127.0.0.1:0\nlog.dirs={}/data",
        dir.display()
    );
    std::fs::write(&file, format!("{node}\n{TIERING_SETTINGS}\n{s3}"))
        .map_err(|error| error.to_string())?;
    let closed = format!("http://{}", free_address()?);
    let check = |setting: &str, roots: &Path, expected: &str| {
        let run = Run::new(program).args(["config", "check"]).args([&file]);
        let run = run.args(["--override", &format!("highwater.remote.{setting}")]);
        let run = run.env("SSL_CERT_FILE", roots.join("public.crt"));
        // The store must be reached directly, so this proxy, which is down, has no effect.
        let run = run.env("ALL_PROXY", &closed).env("NO_PROXY", "");
        check_report(run, expected)
    };
    let https = format!("endpoint=https://{}", tls.address);
    let (down, absent) = (format!("endpoint={closed}"), dir.join("absent"));
    let absent = format!("url=file://{}", absent.display());
    let cases = [
        ("valid settings", "credentials=static", USABLE),
        ("TLS", &https, USABLE),
        ("wrong bucket", "url=s3://absent", "Create the bucket"),
        (
            "wrong key ID",
            "access.key.id=test-key-typo",
            "Check the access key ID",
        ),
        (
            "wrong secret",
            "secret.access.key=test-key-typo",
            "Check the secret access key",
        ),
        ("wrong region", "region=us-west-2", "Check the region"),
        ("wrong endpoint", &down, "Check the endpoint"),
        (
            "missing directory",
            &absent,
            "Check that the directory exists",
        ),
    ];
    let results = cases.map(|(name, setting, expected)| (name, check(setting, &trusted, expected)));
    let left = list_bucket(&plain)?;
    let is_clean = left.is_empty().then_some(()).ok_or(format!("{left:?}"));
    let others = [
        (
            "untrusted certificate",
            check(&https, &untrusted, "SSL_CERT_FILE"),
        ),
        ("no test object remains", is_clean),
    ];
    let outcome = |(name, result)| Outcome::of(format!("config check: {name}"), result);
    Ok(results.into_iter().chain(others).map(outcome).collect())
}

fn check_report(run: Run, expected: &str) -> Result<(), Failure> {
    let output = run.output()?;
    let (text, code) = (output.combined_text(), i32::from(expected != USABLE));
    // All credentials in this test, valid or not, start with these words.
    if text.contains("test-key") {
        return Err(format!("the report contains credentials: {text}"));
    }
    match text.contains(expected) && output.code == Some(code) {
        true => Ok(()),
        false => Err(format!(
            "expected {expected:?} and exit code {code}, got {:?}: {text}",
            output.code
        )),
    }
}

/// Writes a self-signed certificate and its key under the names that MinIO expects.
fn write_certificate(dir: &Path) -> Result<(), Failure> {
    let generated = rcgen::generate_simple_self_signed(["127.0.0.1".to_owned()]);
    let generated = generated.map_err(|error| error.to_string())?;
    std::fs::create_dir_all(dir)
        .and_then(|()| std::fs::write(dir.join("public.crt"), generated.cert.pem()))
        .and_then(|()| {
            std::fs::write(
                dir.join("private.key"),
                generated.signing_key.serialize_pem(),
            )
        })
        .map_err(|error| format!("{}: {error}", dir.display()))
}
