//! The contract of the object store interface. The simulated store must meet it just as a directory
//! and S3 do, or simulations would prove nothing about them.

use std::fmt::Debug;
use std::ops::Range;
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use bytes::Bytes;
use codec::{FileRange, Frame, Piece};
use conformance::Failure;
use conformance::tools::{Minio, minio};
use environment::{
    Disk as _, Event, Node, OpenMode, Output, PUT_MEMORY_BYTES, StoreCall, StoreCallId, StoreError,
    StoreRequest, StoreResponse,
};
use environment_os::{OsDisk, OsStore};
use environment_sim::{NodeSpec, Simulation, SimulationSettings};
use settings::{BrokerConfig, Properties};
use types::Now;

const TIMEOUT: Duration = Duration::from_secs(240);

type StoreResult = Result<StoreResponse, StoreError>;
type Call<'a> = &'a mut dyn FnMut(StoreRequest) -> StoreResult;

/// A key with all the punctuation of topic names and Base64 IDs.
const KEY: &str = "a.b_c-d-_Zx-9/0/00000000000000000000--_Qw.rsm-manifest";
const DONE: StoreResult = Ok(StoreResponse::Done);
const NOT_FOUND: StoreResult = Err(StoreError::NotFound);
/// More objects than S3 returns in one page of a listing.
const PAGED_OBJECTS: usize = 1008;

#[test]
fn simulated_store_meets_the_contract() -> Result<(), Failure> {
    let mut simulation = Simulation::new(SimulationSettings::default());
    check_all(&mut |request| call_simulated(&mut simulation, request))
}

#[test]
fn directory_meets_the_contract() -> Result<(), Failure> {
    let root = tempfile::tempdir().expect("a directory");
    let url = format!("highwater.remote.url=file://{}", root.path().display());
    let store = open_store(&url)?;
    check_all(&mut |request| store.call(request, TIMEOUT))?;
    check_missing(&open_store(&format!("{url}/absent"))?)
}

#[test]
#[ignore = "needs MinIO"]
fn s3_meets_the_contract() -> Result<(), Failure> {
    let dir = tempfile::tempdir().expect("a directory");
    let server = minio().map_err(|it| it.to_string())?.start(dir.path())?;
    let settings = Minio::broker_settings(server.address);
    let store = open_store(&settings)?;
    check_all(&mut |request| store.call(request, TIMEOUT))?;
    let bucket = |name| open_store(&format!("{settings}\nhighwater.remote.url=s3://{name}"));
    check_missing(&bucket("absent")?)?;
    check_key_prefix(&settings, &bucket(Minio::BUCKET)?)?;
    check_paging(&store)
}

/// Opens the store that a broker with these settings would use.
fn open_store(settings: &str) -> Result<OsStore, Failure> {
    let text = format!("remote.log.storage.system.enable=true\n{settings}");
    let report = BrokerConfig::check(&Properties::parse(&text).expect("well formed"), "localhost");
    let config = report.config.and_then(|config| config.object_store);
    OsStore::open(&config.ok_or(format!("{:?}", report.errors))?, &|_| None)
}

/// Checks an empty store, and leaves it empty.
fn check_all(call: Call<'_>) -> Result<(), Failure> {
    check_reads(call)?;
    check_listings(call)?;
    check_large_upload(call)?;
    expect("final listing", list(call, "")?, Vec::new())
}

fn check_reads(call: Call<'_>) -> Result<(), Failure> {
    let bytes = |text: &'static str| Ok(StoreResponse::Bytes(text.into()));
    let copy = || StoreRequest::Copy {
        from: KEY.into(),
        to: "copy".into(),
    };
    expect("missing get", call(get(KEY, 0..1)), NOT_FOUND)?;
    expect("missing head", call(head(KEY)), NOT_FOUND)?;
    expect("missing copy", call(copy()), NOT_FOUND)?;
    expect("missing delete", call(delete(KEY)), DONE)?;
    expect("empty put", call(put(KEY, Bytes::new())), DONE)?;
    expect("empty head", call(head(KEY)), Ok(StoreResponse::Size(0)))?;
    expect("replace", call(put(KEY, Bytes::from("0123456789"))), DONE)?;
    expect("head", call(head(KEY)), Ok(StoreResponse::Size(10)))?;
    expect("inner range", call(get(KEY, 2..5)), bytes("234"))?;
    expect("long range", call(get(KEY, 8..1 << 40)), bytes("89"))?;
    expect_failed("range after the end", call(get(KEY, 10..11)))?;
    expect("head of a prefix", call(head("a.b_c-d-_Zx-9/0")), NOT_FOUND)?;
    expect("copy", call(copy()), DONE)?;
    expect("delete", call(delete(KEY)), DONE)?;
    expect("deleted get", call(get(KEY, 0..1)), NOT_FOUND)?;
    expect("copied get", call(get("copy", 0..10)), bytes("0123456789"))?;
    expect("delete of the copy", call(delete("copy")), DONE)
}

fn check_listings(call: Call<'_>) -> Result<(), Failure> {
    // In byte order, `-` precedes `/`.
    let keys = [KEY, "t-1/0/x", "t/1/x", "t/10/x", "t/y"];
    for key in keys.into_iter().rev() {
        expect(key, call(put(key, Bytes::from(key))), DONE)?;
    }
    for directory in ["", "t/", "t/1/", "absent/"] {
        let expected = keys.iter().filter(|key| key.starts_with(directory));
        let expected = expected.map(|&key| (key.to_owned(), key.len() as u64));
        expect(directory, list(call, directory)?, expected.collect())?;
    }
    keys.iter()
        .try_for_each(|key| expect(key, call(delete(key)), DONE))
}

/// Uploads bytes and a file range that together exceed the memory of one upload.
fn check_large_upload(call: Call<'_>) -> Result<(), Failure> {
    let numbers = (0..PUT_MEMORY_BYTES / 8 + 1).map(u64::to_le_bytes);
    let contents = [&[0], numbers.collect::<Vec<_>>().as_flattened()].concat();
    let segment = tempfile::NamedTempFile::new().expect("a file");
    std::fs::write(&segment, &contents).expect("written");
    let file = OsDisk.open(segment.path(), OpenMode::Read).expect("exists");
    let body = |len| {
        let (source, position) = (file.clone(), 9);
        let range = Piece::File(FileRange {
            source,
            position,
            len,
        });
        let pieces = vec![
            Piece::Bytes("head".into()),
            range,
            Piece::Bytes("tail".into()),
        ];
        Frame { pieces }
    };
    expect_failed("short file", call(put(KEY, body(PUT_MEMORY_BYTES + 1))))?;
    expect("head after a failed put", call(head(KEY)), NOT_FOUND)?;
    expect("large put", call(put(KEY, body(PUT_MEMORY_BYTES))), DONE)?;
    let expected = StoreResponse::Bytes([b"head", &contents[9..], b"tail"].concat().into());
    let stored = call(get(KEY, 0..1 << 30)).map(|stored| stored == expected);
    expect("large object is intact", stored, Ok(true))?;
    expect("large delete", call(delete(KEY)), DONE)
}

/// Checks that Aiven's `key.prefix` is prepended as it is, even if it does not end with `/`.
fn check_key_prefix(s3: &str, whole_bucket: &OsStore) -> Result<(), Failure> {
    let s3 = s3.replace(
        "highwater.remote.endpoint",
        "rsm.config.storage.s3.endpoint.url",
    );
    let store = open_store(&format!(
        "{s3}\nhighwater.remote.url=\n\
         remote.log.storage.manager.class.name=io.aiven.kafka.tieredstorage.RemoteStorageManager\n\
         rsm.config.storage.backend.class=io.aiven.kafka.tieredstorage.storage.s3.S3Storage\n\
         rsm.config.storage.s3.bucket.name={}\n\
         rsm.config.key.prefix=aiven/a~",
        Minio::BUCKET
    ))?;
    let raw: Call<'_> = &mut |request| whole_bucket.call(request, TIMEOUT);
    let call: Call<'_> = &mut |request| store.call(request, TIMEOUT);
    expect("neighbor", raw(put("aiven/b", Bytes::new())), DONE)?;
    check_all(call)?;
    expect("put", call(put(KEY, Bytes::new())), DONE)?;
    let expected = vec![(format!("aiven/a~{KEY}"), 0), ("aiven/b".to_owned(), 0)];
    expect("stored keys", list(raw, "aiven/")?, expected)
}

fn check_paging(store: &OsStore) -> Result<(), Failure> {
    let objects = (0..PAGED_OBJECTS).map(|number| (format!("paged/{number:04}"), 0));
    let objects: Vec<_> = objects.collect();
    std::thread::scope(|scope| {
        for chunk in objects.chunks(PAGED_OBJECTS / 16) {
            // A failed upload is missing from the listing.
            let upload = |(key, _): &(String, u64)| store.call(put(key, Bytes::new()), TIMEOUT);
            scope.spawn(move || chunk.iter().map(upload).for_each(drop));
        }
    });
    let listed = list(&mut |request| store.call(request, TIMEOUT), "paged/")?;
    expect("number of objects", listed.len(), PAGED_OBJECTS)?;
    expect("objects", listed, objects)
}

/// A broker must not conclude from a missing bucket that objects are lost or deleted.
fn check_missing(store: &OsStore) -> Result<(), Failure> {
    let (directory, from, to) = (String::new(), KEY.into(), "copy".into());
    for request in [
        put(KEY, Bytes::new()),
        get(KEY, 0..1),
        head(KEY),
        delete(KEY),
        StoreRequest::List { directory },
        StoreRequest::Copy { from, to },
    ] {
        expect_failed(&format!("{request:?}"), store.call(request, TIMEOUT))?;
    }
    Ok(())
}

/// A node that keeps the result of its only store call.
#[derive(Default)]
struct Caller(OnceLock<StoreResult>);

impl Node for Caller {
    fn on(&self, _: Now, event: Event, _: &mut Vec<Output>) {
        if let Event::StoreCompleted(_, result) = event {
            self.0.get_or_init(|| result);
        }
    }

    fn tick(&self, _: Now, _: &mut Vec<Output>) {}
}

fn call_simulated(simulation: &mut Simulation, request: StoreRequest) -> StoreResult {
    let (process, caller) = (
        simulation.add_process("caller"),
        Arc::new(Caller::default()),
    );
    let (id, timeout) = (StoreCallId(1), TIMEOUT);
    let spec = NodeSpec {
        name: "caller",
        node: caller.clone(),
        initial_outputs: vec![Output::Store(StoreCall {
            id,
            request,
            timeout,
        })],
        listeners: Vec::new(),
    };
    simulation.start(process, vec![spec]);
    simulation.run_for(TIMEOUT);
    caller.0.get().cloned().unwrap_or(Err(StoreError::TimedOut))
}

fn put(key: &str, body: impl Into<Frame>) -> StoreRequest {
    StoreRequest::Put {
        key: key.into(),
        body: body.into(),
        max_bytes_per_second: None,
    }
}

fn get(key: &str, range: Range<u64>) -> StoreRequest {
    let key = key.into();
    StoreRequest::Get { key, range }
}

fn head(key: &str) -> StoreRequest {
    StoreRequest::Head { key: key.into() }
}

fn delete(key: &str) -> StoreRequest {
    StoreRequest::Delete { key: key.into() }
}

/// Returns the keys and sizes of the objects in a directory.
fn list(call: Call<'_>, directory: &str) -> Result<Vec<(String, u64)>, Failure> {
    let directory = directory.into();
    match call(StoreRequest::List { directory }) {
        Ok(StoreResponse::Objects(objects)) => {
            Ok(objects.into_iter().map(|it| (it.key, it.size)).collect())
        }
        other => Err(format!("listing: {other:?}")),
    }
}

fn expect<T: PartialEq + Debug>(step: &str, actual: T, expected: T) -> Result<(), Failure> {
    match actual == expected {
        true => Ok(()),
        false => Err(format!("{step}: expected {expected:?}, got {actual:?}")),
    }
}

fn expect_failed(step: &str, result: StoreResult) -> Result<(), Failure> {
    match result {
        Err(StoreError::Failed(_)) => Ok(()),
        other => Err(format!("{step}: expected a failure, got {other:?}")),
    }
}
