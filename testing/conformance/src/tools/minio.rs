//! MinIO, an S3 server, on loopback with static credentials.

use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use std::time::Duration;

use super::Missing;
use super::conda::find_or_install;
use crate::Failure;
use crate::harness::cluster::until;
use crate::harness::ports::free_address;
use crate::harness::process::{BackgroundProcess, Run, send_signal};

const START_TIMEOUT: Duration = Duration::from_secs(120);

/// The MinIO program.
#[derive(Clone, Debug)]
pub struct Minio(PathBuf);

/// Locates or downloads MinIO.
pub fn minio() -> Result<Minio, Missing> {
    find_or_install("minio", "minio-server").map(Minio)
}

impl Minio {
    pub const BUCKET: &str = "tiered";
    pub const PREFIX: &str = "cluster/";
    const REGION: &str = "eu-north-1";
    const ACCESS_KEY_ID: &str = "test-key-id";
    pub const SECRET_ACCESS_KEY: &str = "test-key-secret";

    /// Returns the broker settings that select the bucket of the server at `endpoint`.
    #[must_use]
    pub fn broker_settings(endpoint: SocketAddr) -> String {
        format!(
            "highwater.remote.url=s3://{}/{}\n\
             highwater.remote.endpoint=http://{endpoint}\n\
             highwater.remote.region={}\n\
             highwater.remote.access.key.id={}\n\
             highwater.remote.secret.access.key={}",
            Self::BUCKET,
            Self::PREFIX,
            Self::REGION,
            Self::ACCESS_KEY_ID,
            Self::SECRET_ACCESS_KEY
        )
    }

    /// Starts a server with an empty bucket. It uses TLS if `dir` has `certs/public.crt` and
    /// `certs/private.key`.
    pub fn start(&self, dir: &Path) -> Result<MinioServer, Failure> {
        let mut server = MinioServer {
            program: self.0.clone(),
            dir: dir.to_owned(),
            address: free_address()?,
            process: None,
        };
        std::fs::create_dir_all(server.bucket_directory()).map_err(|error| error.to_string())?;
        server.restart()?;
        Ok(server)
    }
}

/// A MinIO server. It is killed when dropped.
#[derive(Debug)]
pub struct MinioServer {
    program: PathBuf,
    dir: PathBuf,
    pub address: SocketAddr,
    process: Option<BackgroundProcess>,
}

impl MinioServer {
    /// MinIO treats each directory of its drive as a bucket.
    #[must_use]
    pub fn bucket_directory(&self) -> PathBuf {
        self.dir.join("data").join(Minio::BUCKET)
    }

    /// Starts the server with its existing data, and waits until it serves requests.
    pub fn restart(&mut self) -> Result<(), Failure> {
        self.kill();
        let log = self.dir.join("log");
        std::fs::write(&log, "").map_err(|error| error.to_string())?;
        let process = Run::new(&self.program)
            .args(["server", "data", "--certs-dir", "certs", "--address"])
            .args([self.address.to_string()])
            .current_dir(&self.dir)
            .env("HOME", &self.dir)
            .env("MINIO_ROOT_USER", Minio::ACCESS_KEY_ID)
            .env("MINIO_ROOT_PASSWORD", Minio::SECRET_ACCESS_KEY)
            .env("MINIO_SITE_REGION", Minio::REGION)
            .env("MINIO_UPDATE", "off")
            .env("MINIO_BROWSER", "off")
            .env("MINIO_CALLHOME_ENABLE", "off")
            .start(&log)?;
        let process = self.process.insert(process);
        until(START_TIMEOUT, "MinIO starts", || {
            let (is_alive, log) = (process.is_alive(), process.log_text());
            Ok(match is_alive {
                true => log.contains("API: http").then_some(Ok(())),
                false => Some(Err(format!("MinIO exited: {log}"))),
            })
        })?
    }

    /// Kills the server, so that connections are refused.
    pub fn kill(&mut self) {
        self.process = None;
    }

    /// Suspends the server, so that requests hang.
    pub fn pause(&self) -> Result<(), Failure> {
        self.signal("STOP")
    }

    pub fn resume(&self) -> Result<(), Failure> {
        self.signal("CONT")
    }

    fn signal(&self, name: &str) -> Result<(), Failure> {
        let process = self.process.as_ref().ok_or("MinIO is not running")?;
        send_signal(process.id(), name)
    }
}
