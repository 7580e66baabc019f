//! Tests that blocked, busy and failing tasks do not hold up the others.

use std::future::poll_fn;
use std::io::Write as _;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::mpsc::{Receiver, Sender, channel};
use std::task::Poll;

use tokio::io::AsyncReadExt as _;

use super::*;

const TIMEOUT: Duration = Duration::from_secs(30);

/// Spawns a task that reports each byte that arrives on a socket. Returns the socket's other end.
fn spawn_reader(threads: &Arc<DataThreads>) -> (std::net::TcpStream, Receiver<u8>) {
    let listener = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
    let client = std::net::TcpStream::connect(listener.local_addr().unwrap()).unwrap();
    let (server, _) = listener.accept().unwrap();
    server.set_nonblocking(true).unwrap();
    let (sender, received) = channel();
    threads.spawn(async move {
        let mut server = tokio::net::TcpStream::from_std(server).unwrap();
        while let Ok(byte) = server.read_u8().await {
            sender.send(byte).unwrap();
        }
    });
    (client, received)
}

fn assert_is_served((client, received): &mut (std::net::TcpStream, Receiver<u8>)) {
    client.write_all(&[7]).unwrap();
    assert_eq!(received.recv_timeout(TIMEOUT), Ok(7));
}

/// Spawns a task that blocks inside `wrapper` until the returned sender is dropped.
fn spawn_blocked(threads: &Arc<DataThreads>, wrapper: fn(&dyn Fn())) -> Sender<()> {
    let ((release, released), (report, reported)) = (channel(), channel());
    threads.spawn(async move {
        wrapper(&|| {
            report.send(()).unwrap();
            let _ = released.recv();
        });
    });
    reported.recv_timeout(TIMEOUT).unwrap();
    release
}

#[test]
fn sockets_are_served_while_more_tasks_than_cores_are_blocked() {
    let threads = DataThreads::start(1).unwrap();
    let mut reader = spawn_reader(&threads);
    assert_is_served(&mut reader);
    let blocked: Vec<_> = (0..5)
        .map(|_| spawn_blocked(&threads, |block| block()))
        .collect();
    assert_is_served(&mut reader);
    drop(blocked);
    assert_is_served(&mut reader);
    threads.stop(TIMEOUT);
}

#[test]
fn announced_blocking_calls_replacement_first() {
    let threads = DataThreads::start(1).unwrap();
    let (sender, counts) = channel();
    let observed = Arc::clone(&threads);
    threads.spawn(async move {
        let count = run_blocking(|| observed.lock().thread_count);
        sender.send(count).unwrap();
    });
    assert!(counts.recv_timeout(TIMEOUT).unwrap() >= 2);
    let mut reader = spawn_reader(&threads);
    let blocked = spawn_blocked(&threads, |block| run_blocking(block));
    assert_is_served(&mut reader);
    drop(blocked);
    assert_is_served(&mut reader);
    threads.stop(TIMEOUT);
}

#[test]
fn surplus_workers_exit_while_others_are_in_use() {
    let threads = DataThreads::start(1).unwrap();
    let blocked: Vec<_> = (0..20)
        .map(|_| spawn_blocked(&threads, |block| run_blocking(block)))
        .collect();
    drop(blocked);
    // Each blocking call wakes a parked worker.
    let deadline = Instant::now() + TIMEOUT;
    while threads.lock().thread_count > 15 {
        assert!(Instant::now() < deadline, "the workers take turns");
        drop(spawn_blocked(&threads, |block| run_blocking(block)));
    }
    threads.stop(TIMEOUT);
}

#[test]
fn sockets_are_served_while_queue_is_never_empty() {
    let threads = DataThreads::start(1).unwrap();
    let is_done = Arc::new(AtomicBool::new(false));
    for _ in 0..4 {
        let is_done = Arc::clone(&is_done);
        threads.spawn(poll_fn(move |cx| {
            let mut slice = TimeSlice::default();
            while !is_done.load(Ordering::Relaxed) {
                if slice.must_yield(cx.waker()) {
                    return Poll::Pending;
                }
            }
            Poll::Ready(())
        }));
    }
    let mut reader = spawn_reader(&threads);
    (0..10).for_each(|_| assert_is_served(&mut reader));
    is_done.store(true, Ordering::Relaxed);
    threads.stop(TIMEOUT);
}

#[test]
fn task_woken_by_task_that_then_blocks_still_runs() {
    let threads = DataThreads::start(1).unwrap();
    let (wake, woken) = tokio::sync::oneshot::channel();
    let ((release, released), (report, reported)) = (channel(), channel());
    threads.spawn(async move {
        woken.await.unwrap();
        release.send(()).unwrap();
    });
    threads.spawn(async move {
        wake.send(()).unwrap();
        report.send(released.recv_timeout(TIMEOUT)).unwrap();
    });
    assert_eq!(reported.recv(), Ok(Ok(())));
    threads.stop(TIMEOUT);
}

#[test]
fn caught_panic_does_not_end_its_worker() {
    let threads = DataThreads::start(1).unwrap();
    threads.spawn(async {
        fail_stop::catch(|| run_blocking(|| panic!("a defect, on purpose")));
    });
    threads.spawn(async {
        fail_stop::catch(|| panic!("a defect, on purpose"));
    });
    assert_is_served(&mut spawn_reader(&threads));
    threads.stop(TIMEOUT);
    assert_eq!(threads.lock().thread_count, 0);
}

#[test]
fn stop_drops_waiting_tasks() {
    let threads = DataThreads::start(2).unwrap();
    let mut reader = spawn_reader(&threads);
    assert_is_served(&mut reader);
    threads.stop(TIMEOUT);
    assert_eq!(
        reader.1.try_recv(),
        Err(std::sync::mpsc::TryRecvError::Disconnected)
    );
}
