//! Tests name lookups, silent and blocked connections, bandwidth limits and the request memory
//! limit.

use std::num::NonZeroU32;

use super::*;
use crate::NameServer;

const SECOND: Duration = Duration::from_secs(1);

/// Sends one request of a given size on each of several connections.
struct Sender {
    sizes: Vec<usize>,
    completed: Arc<Mutex<Vec<Duration>>>,
}

impl Node for Sender {
    fn on(&self, now: Now, event: Event, _: &mut Vec<Output>) {
        if let Event::CallCompleted(_, Ok(_)) = event {
            self.completed
                .lock()
                .expect("not poisoned")
                .push(now.instant.since(START_TIME));
        }
    }

    fn tick(&self, now: Now, out: &mut Vec<Output>) {
        for (lane, size) in (0..).zip(&self.sizes) {
            out.push(Output::Call(Call {
                id: CallId(lane.into()),
                peer: BrokerId(0),
                endpoint: Endpoint {
                    host: "register".into(),
                    port: 9092,
                },
                role: environment::Role::Broker,
                lane: environment::Lane::Client(lane),
                request: Arc::new(Frame::from(Bytes::from(vec![0; *size]))),
                deadline: now.instant + 5 * SECOND,
            }));
        }
    }
}

/// Returns the times at which the requests completed successfully.
fn completion_times(
    request_bytes_in_flight_max: u64,
    sizes: &[usize],
    inject: impl FnOnce(&mut Simulation, ProcessId, ProcessId),
) -> Vec<Duration> {
    let mut simulation = Simulation::new(SimulationSettings {
        request_bytes_in_flight_max,
        ..SimulationSettings::default()
    });
    let register = simulation.add_process("register");
    let client = simulation.add_process("client");
    start_register(&mut simulation, register, true);
    inject(&mut simulation, register, client);
    let completed = Arc::new(Mutex::default());
    let sender = NodeSpec {
        name: "client",
        node: Arc::new(Sender {
            sizes: sizes.to_vec(),
            completed: Arc::clone(&completed),
        }),
        initial_outputs: Vec::new(),
        listeners: Vec::new(),
    };
    simulation.start(client, vec![sender]);
    simulation.run_for(20 * SECOND);
    completed.lock().expect("not poisoned").clone()
}

#[test]
fn connection_resumes_reading_when_request_memory_is_freed() {
    let times = completion_times(20_000, &[100_000; 4], |_, _, _| {});
    assert!(times.len() == 4 && times[3] < SECOND / 10, "{times:?}");
}

#[test]
fn connections_share_a_limited_bandwidth() {
    let seconds = |sizes: &[usize]| -> Vec<u64> {
        let limit = NonZeroU32::new(10_000).expect("not zero");
        let times = completion_times(u64::MAX, sizes, |simulation, register, client| {
            simulation.limit_bandwidth(client, register, limit);
        });
        times.iter().map(Duration::as_secs).collect()
    };
    assert_eq!(seconds(&[20_000]), [2]);
    assert_eq!(seconds(&[20_000, 20_000]), [2, 4]);
    assert_eq!(seconds(&[20_000, 100])[0], 0);
}

#[test]
fn first_connection_requires_successful_name_lookup() {
    let with_name_server = |fails| {
        completion_times(u64::MAX, &[100], |simulation, _, client| {
            let delay = 2 * SECOND;
            simulation.set_name_server(client, NameServer { delay, fails });
        })
    };
    assert_eq!(with_name_server(false)[0].as_secs(), 2);
    assert_eq!(with_name_server(true), []);
}

#[test]
fn blocking_outgoing_connections_does_not_affect_incoming_ones() {
    let outgoing = completion_times(u64::MAX, &[100], |simulation, register, client| {
        simulation.block_connections(client, register);
    });
    let incoming = completion_times(u64::MAX, &[100], |simulation, register, client| {
        simulation.block_connections(register, client);
    });
    assert_eq!((outgoing.len(), incoming.len()), (0, 1));
}

#[test]
fn client_reconnects_after_silent_connection_times_out() {
    let run = |after: Duration| {
        count_outcomes(NetworkSettings::default(), |simulation, register, _| {
            simulation.run_for(SECOND / 10);
            simulation.silence_connections(register);
            simulation.run_for(after);
        })
    };
    let (silent, replaced) = (run(SECOND / 2), run(2 * SECOND));
    assert!(!silent.contains_key("TimedOut") && replaced.contains_key("TimedOut"));
    assert!(replaced["acknowledged"] > silent["acknowledged"] + 10);
}
