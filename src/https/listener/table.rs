//! The open connections of one listener, and the choice of which one to close when there are too many.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::net::IpAddr;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use tokio::sync::watch;
use tokio::time::{Instant, sleep, sleep_until};

/// Grace period of an idle connection, per slot of the table: about 100 ms with 512 slots. Scaling it keeps the accept
/// rate near 5,000 connections per second for a table of any size, so the listen queue drains during a flood.
const GRACE_PER_SLOT: Duration = Duration::from_micros(200);
/// Delay before `accept` is retried after an error, if there is no idle connection to close.
const ACCEPT_RETRY_DELAY: Duration = Duration::from_millis(100);
/// Minimum time between two warnings, so that a flood of connections does not flood the log.
const WARNING_INTERVAL: Duration = Duration::from_secs(10);

/// The origin of a connection.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Peer {
    /// The client address of a TCP connection.
    Address(IpAddr),
    /// The client process ID of a Unix socket connection.
    Process(i32),
}

#[derive(Debug)]
struct OpenConnection {
    peer: Peer,
    /// `None` while the connection is active.
    idle_since: Option<Instant>,
    /// Signals the connection's task to close it. The receiver is dropped once the connection is closed.
    shed: watch::Sender<()>,
}

#[derive(Debug, Default)]
struct Connections {
    /// By ID, which is the order of arrival.
    entries: BTreeMap<u64, OpenConnection>,
    /// The idle entries of each peer, longest idle first. No set is empty.
    idle: BTreeMap<Peer, BTreeSet<(Instant, u64)>>,
}

impl Connections {
    fn set_idle_since(&mut self, id: u64, since: Option<Instant>) {
        // HTTP/2 requests run in their own tasks and may outlive their connection.
        let Some(entry) = self.entries.get_mut(&id) else { return };
        let idle = self.idle.entry(entry.peer).or_default();
        if let Some(previous) = std::mem::replace(&mut entry.idle_since, since) {
            idle.remove(&(previous, id));
        }
        idle.extend(since.map(|since| (since, id)));
        if idle.is_empty() {
            self.idle.remove(&entry.peer);
        }
    }
}

fn lock(connections: &Mutex<Connections>) -> MutexGuard<'_, Connections> {
    connections.lock().unwrap_or_else(PoisonError::into_inner)
}

/// Limits the number of open connections of one accept loop.
///
/// When the table is full, a new connection replaces the connection that has been idle longest among those of the peer
/// with the most idle connections. A flood from one peer thus only displaces itself. A connection that has only just
/// become idle gets a short grace period, during which the new connection waits; this protects a health probe that
/// shares its address with a flood. Only if no connection is idle is the oldest active one closed.
#[derive(Debug)]
pub struct ConnectionTable {
    limit: usize,
    grace_per_slot: Duration,
    connections: Arc<Mutex<Connections>>,
    next_id: u64,
    last_warning: Option<Instant>,
}

impl ConnectionTable {
    /// Creates a table for at most `limit` connections.
    pub fn new(limit: usize) -> Self {
        Self {
            limit,
            grace_per_slot: GRACE_PER_SLOT,
            connections: Arc::default(),
            next_id: 0,
            last_warning: None,
        }
    }

    /// Calls `accept` until it succeeds.
    ///
    /// An error usually means that the process is out of file descriptors (`EMFILE`). An idle connection is then closed
    /// to free one; if there is none, the call is retried after a delay.
    pub async fn accept<T, F>(&mut self, mut accept: impl FnMut() -> F) -> T
    where
        F: Future<Output = io::Result<T>>,
    {
        use io::ErrorKind::{ConnectionAborted, ConnectionReset};

        loop {
            match accept().await {
                Ok(accepted) => return accepted,
                // The client closed the connection while it was in the listen queue.
                Err(error) if matches!(error.kind(), ConnectionAborted | ConnectionReset) => {}
                Err(error) => {
                    if self.is_warning_due() {
                        tracing::warn!(err = %error, "Unable to accept a connection");
                    }
                    if !self.shed_idle_until_below(self.len()).await {
                        sleep(ACCEPT_RETRY_DELAY).await;
                    }
                }
            }
        }
    }

    /// Adds a connection, which starts out idle. If the table is full, another connection is closed first.
    pub async fn admit(&mut self, peer: Peer) -> Slot {
        if self.len() >= self.limit && self.is_warning_due() {
            tracing::warn!(limit = self.limit, "Connection limit reached, closing idle connections first");
        }
        if !self.shed_idle_until_below(self.limit).await {
            let oldest = lock(&self.connections).entries.keys().next().copied();
            if let Some(id) = oldest {
                self.shed(id).await;
            }
        }

        let id = self.next_id;
        self.next_id += 1;
        let (sender, shed) = watch::channel(());
        lock(&self.connections).entries.insert(id, OpenConnection { peer, idle_since: None, shed: sender });

        let entry = EntryRef { connections: Arc::clone(&self.connections), id, admitted_at: Instant::now() };
        entry.set_idle_since(Some(entry.admitted_at));
        Slot { entry, shed }
    }

    fn len(&self) -> usize {
        lock(&self.connections).entries.len()
    }

    /// Closes idle connections until fewer than `bound` are open. Returns `false` if there are too few idle ones.
    async fn shed_idle_until_below(&self, bound: usize) -> bool {
        // Connections that keep switching between active and idle must not extend the wait.
        let latest = Instant::now() + self.grace(self.limit);
        while self.len() >= bound {
            let Some((id, grace_end)) = self.next_to_shed() else { return false };
            let due = grace_end.min(latest);
            if due > Instant::now() {
                sleep_until(due).await;
            } else {
                self.shed(id).await;
            }
        }
        true
    }

    /// Returns the ID of the idle connection to close next, and the end of its grace period.
    fn next_to_shed(&self) -> Option<(u64, Instant)> {
        let connections = lock(&self.connections);
        let (n_same_peer, Reverse((since, id))) =
            connections.idle.values().filter_map(|idle| Some((idle.len(), Reverse(*idle.first()?)))).max()?;
        // The slots of other peers are not turned over, so counting them would lower the accept rate.
        let n_others = connections.idle.values().map(BTreeSet::len).sum::<usize>() - n_same_peer;
        Some((id, since + self.grace(self.limit.saturating_sub(n_others))))
    }

    fn grace(&self, slots: usize) -> Duration {
        self.grace_per_slot * u32::try_from(slots).unwrap_or(u32::MAX)
    }

    /// Closes a connection and waits until its file descriptor is free.
    async fn shed(&self, id: u64) {
        let shed = lock(&self.connections).entries.get(&id).map(|entry| entry.shed.clone());
        if let Some(shed) = shed {
            shed.send_replace(());
            shed.closed().await;
        }
    }

    fn is_warning_due(&mut self) -> bool {
        let is_due = self.last_warning.is_none_or(|last| last.elapsed() >= WARNING_INTERVAL);
        if is_due {
            self.last_warning = Some(Instant::now());
        }
        is_due
    }
}

/// Updates a connection's entry without keeping it in the table.
#[derive(Clone, Debug)]
pub(super) struct EntryRef {
    connections: Arc<Mutex<Connections>>,
    id: u64,
    pub(super) admitted_at: Instant,
}

impl EntryRef {
    /// Marks the connection as idle since the given time, or as active with `None`.
    pub(super) fn set_idle_since(&self, since: Option<Instant>) {
        lock(&self.connections).set_idle_since(self.id, since);
    }
}

/// A connection's slot in a [`ConnectionTable`]. Dropping it frees the slot.
#[derive(Debug)]
#[must_use = "the table waits for the slot to be run or dropped"]
pub struct Slot {
    entry: EntryRef,
    shed: watch::Receiver<()>,
}

impl Slot {
    pub(super) fn entry(&self) -> EntryRef {
        self.entry.clone()
    }

    /// Runs `connection`, which must own the socket, and then frees the slot. Returns `None` if the table
    /// canceled it to free the slot for a new connection.
    pub async fn run<F: Future>(mut self, connection: F) -> Option<F::Output> {
        tokio::select! {
            output = connection => Some(output),
            _ = self.shed.changed() => None,
        }
    }
}

impl Drop for Slot {
    fn drop(&mut self) {
        let mut connections = lock(&self.entry.connections);
        connections.set_idle_since(self.entry.id, None);
        connections.entries.remove(&self.entry.id);
    }
}

#[cfg(test)]
mod tests {
    use std::future::{pending, ready};

    use futures::FutureExt as _;

    use super::*;

    /// Admits a connection that stays open until it is shed.
    async fn connect(table: &mut ConnectionTable, process: i32) -> EntryRef {
        let slot = table.admit(Peer::Process(process)).await;
        let entry = slot.entry();
        tokio::spawn(slot.run(pending::<()>()));
        entry
    }

    fn open_ids(table: &ConnectionTable) -> Vec<u64> {
        lock(&table.connections).entries.keys().copied().collect()
    }

    #[tokio::test]
    async fn the_longest_idle_connection_is_shed_before_an_older_active_one() {
        let mut table = ConnectionTable::new(3);
        connect(&mut table, 1).await.set_idle_since(None);
        for _ in 1..=4 {
            connect(&mut table, 1).await;
        }
        assert_eq!(open_ids(&table), [0, 3, 4]);
    }

    #[tokio::test]
    async fn the_oldest_active_connection_is_shed_if_none_is_idle() {
        let mut table = ConnectionTable::new(2);
        for _ in 0..3 {
            connect(&mut table, 1).await.set_idle_since(None);
        }
        assert_eq!(open_ids(&table), [1, 2]);
    }

    #[tokio::test]
    async fn a_flood_from_one_peer_does_not_displace_another_peer() {
        let mut table = ConnectionTable::new(3);
        connect(&mut table, 1).await;
        for _ in 1..=10 {
            connect(&mut table, 2).await;
        }
        assert_eq!(open_ids(&table), [0, 9, 10]);
    }

    #[tokio::test]
    async fn a_connection_is_not_shed_during_its_grace_period() {
        let mut table =
            ConnectionTable { grace_per_slot: Duration::from_secs(3600), ..ConnectionTable::new(1) };
        let first = table.admit(Peer::Process(1)).await;
        assert!(table.admit(Peer::Process(1)).now_or_never().is_none());
        assert!(matches!(first.shed.has_changed(), Ok(false)));
    }

    #[tokio::test]
    async fn accept_errors_shed_idle_connections_and_are_then_retried_with_a_delay() {
        let mut table = ConnectionTable::new(3);
        connect(&mut table, 1).await.set_idle_since(None);
        connect(&mut table, 1).await;
        // Real time: a lower bound, which a slow machine cannot violate.
        let started = Instant::now();
        let mut calls = 0;
        let accept = || {
            calls += 1;
            ready(if calls <= 3 { Err(io::Error::other("too many open files")) } else { Ok(()) })
        };
        table.accept(accept).await;
        assert_eq!(open_ids(&table), [0]);
        assert!(started.elapsed() >= 2 * ACCEPT_RETRY_DELAY);
    }
}
