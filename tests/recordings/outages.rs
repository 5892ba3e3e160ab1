//! Tests which outages a live session records.

use std::time::Duration;

use schedscope_api::Kind;
use schedscope_api::fact::{Fact, Outage};
use schedscope_cluster::informers::Report;
use schedscope_recording::Record;
use schedscope_sandbox::job::JobHandle;
use schedscope_scheduler::input::Input;

use super::live_cluster::Cluster;
use super::records;

fn cluster() -> Cluster {
    Cluster::new("{apiVersion: v1, kind: Node, metadata: {name: a}}", 1 << 24)
}

fn failure() -> Report {
    Report::Failing { error: "connection reset".to_owned() }
}

fn recorded_outages(cluster: &Cluster) -> Vec<Outage> {
    let directory = tempfile::tempdir().unwrap();
    let path = directory.path().join("a.rec");
    cluster.flight.close(cluster.now, cluster.engine.scheduler());
    cluster.flight.save(schedscope_files::Output::new(&path), &JobHandle::default()).unwrap();

    let mut outages = Vec::new();
    for record in records(&std::fs::read(path).unwrap()) {
        if let Record::Input { input, .. } = record
            && let Input::Fact(fact) = *input
            && let Fact::Outage(outage) = *fact
        {
            outages.push(outage);
        }
    }
    outages
}

#[test]
fn an_outage_is_repeated_until_both_pods_and_nodes_are_watched_again() {
    let mut cluster = cluster();
    let open = Outage { start: cluster.now, end: None, has_lost_events: false };
    cluster.report(Kind::Pod, failure());
    cluster.report(Kind::Node, failure());

    cluster.now = cluster.engine.next_timeout().unwrap();
    cluster.engine.input(Input::Timeout, cluster.now);
    cluster.report(Kind::Pod, Report::Resumed);
    assert_eq!(cluster.engine.informers().inventory().outage, Some(open));
    cluster.report(Kind::Node, Report::Resumed);

    assert_eq!(recorded_outages(&cluster), [open, open, Outage { end: Some(cluster.now), ..open }]);
}

#[test]
fn only_a_new_list_of_pods_loses_their_events() {
    for kind in [Kind::Pod, Kind::Node] {
        let mut cluster = cluster();
        for report in [failure(), Report::Listing, Report::ListDone] {
            cluster.report(kind, report);
        }

        assert_eq!(recorded_outages(&cluster).last().unwrap().has_lost_events, kind == Kind::Pod);
    }
}

#[test]
fn a_suspended_process_records_the_time_that_it_has_missed() {
    let mut cluster = cluster();
    let start = cluster.now;
    cluster.now += Duration::from_secs(600);
    cluster.engine.input(Input::Timeout, cluster.now);

    assert_eq!(recorded_outages(&cluster), [Outage::delay(start, cluster.now)]);
}
