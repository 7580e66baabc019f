//! What an operator does to a broker with several log directories.

use environment::Disk as _;
use scenarios::{Fixture, TOPIC};

use crate::ledger::REPLICAS;

pub(crate) fn use_directories(fixture: &mut Fixture, member: usize, directories: &str) {
    fixture
        .cluster
        .configure(member, &format!("log.dirs={directories}"));
}

pub(crate) fn copy_files(fixture: &Fixture, member: usize, from: &str, to: &str) {
    let disk = fixture.disk(member);
    disk.create_dir_all(to.as_ref()).expect("a working disk");
    for entry in disk.list(from.as_ref()).expect("a working disk") {
        let [from, to] = [from, to].map(|it| format!("{it}/{}", entry.name));
        if entry.is_dir {
            copy_files(fixture, member, &from, &to);
        } else {
            let content = disk.read(from.as_ref()).expect("a working disk");
            disk.write_atomically(to.as_ref(), &content)
                .expect("a working disk");
        }
    }
}

pub(crate) fn copy_log(fixture: &Fixture, member: usize, from: &str, to: &str) {
    let [from, to] = [from, to].map(|it| format!("{it}/{TOPIC}-0"));
    copy_files(fixture, member, &from, &to);
}

pub(crate) fn move_log(fixture: &Fixture, member: usize, from: &str, to: &str) {
    let [from, to] = [from, to].map(|it| format!("{it}/{TOPIC}-0"));
    fixture
        .disk(member)
        .rename(from.as_ref(), to.as_ref())
        .expect("a working disk");
}

pub(crate) fn start_on(fixture: &mut Fixture, member: usize, directories: &str) {
    fixture.stop_node(member);
    use_directories(fixture, member, directories);
    fixture.start_node(member);
    fixture.run_for_secs(15);
}

pub(crate) fn restart_all_with(
    fixture: &mut Fixture,
    directories: &str,
    change: impl Fn(&Fixture, usize),
) {
    for member in REPLICAS {
        fixture.stop_node(member);
        change(fixture, member);
        use_directories(fixture, member, directories);
    }
    fixture.start_nodes();
    fixture.run_for_secs(20);
}
