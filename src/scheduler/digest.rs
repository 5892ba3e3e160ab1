//! The digest of the scheduler's state, with which a replay is verified.

use schedscope_api::{Digest, Digestible};

use super::Scheduler;
use super::diagnostic_log::DiagnosticLog;

impl Scheduler {
    /// Returns a digest of the whole state. Equal states have equal digests on every machine.
    pub fn digest(&self) -> u64 {
        let mut digest = Digest::new();
        for (component, part) in self.digest_parts() {
            digest.str(component).u64(part);
        }
        digest.finish()
    }

    /// Returns a function that computes the current [`digest_parts`](Self::digest_parts) later, on any thread. It holds
    /// a clone of the state, which costs much less than a digest.
    pub fn deferred_digest_parts(&self) -> impl FnOnce() -> Vec<(&'static str, u64)> + Send + use<> {
        // The log is not digested, and sharing it would make the next entry copy it.
        let state = Self { log: DiagnosticLog::default(), ..self.clone() };
        move || state.digest_parts()
    }

    /// Returns the name and digest of each component of the state.
    pub fn digest_parts(&self) -> Vec<(&'static str, u64)> {
        let part = |add: &dyn Fn(&mut Digest)| {
            let mut digest = Digest::new();
            add(&mut digest);
            digest.finish()
        };
        let shared = &self.shared;
        let counts = &self.counts;

        vec![
            ("clock", part(&|digest| _ = digest.u64(shared.now.as_nanos()).len(self.next_start_node_index))),
            ("random", part(&|digest| _ = digest.u64(shared.rng.borrow().state()))),
            (
                "counts",
                part(&|digest| {
                    digest.u64(self.next_effect_id);
                    digest.u64(counts.cycles).u64(counts.bound).u64(counts.preempted);
                }),
            ),
            ("queue", part(&|digest| self.queue.digest(digest))),
            ("cache", part(&|digest| self.cache.digest(digest))),
            ("nominator", part(&|digest| shared.nominator.digest(digest))),
            (
                "podGroups",
                part(&|digest| {
                    shared.pod_groups.digest(digest);
                    shared.snapshot_pod_groups.digest(digest);
                }),
            ),
            ("plugins", part(&|digest| shared.states.digest(digest))),
            ("batches", part(&|digest| self.batches.values().for_each(|batch| batch.digest(digest)))),
            ("cycles", part(&|digest| self.digest_cycles(digest))),
            (
                "effects",
                part(&|digest| {
                    digest
                        .len(self.effects.len())
                        .len(self.pending_effects.len())
                        .len(self.external_calls.len());
                }),
            ),
            ("objects", part(&|digest| self.digest_objects(digest))),
        ]
    }

    fn digest_objects(&self, digest: &mut Digest) {
        for object in self.shared.objects.iter() {
            let metadata = object.metadata();
            digest.str(object.kind().as_str()).str(&metadata.namespace).str(&metadata.name);
            digest.str(&metadata.uid).str(&metadata.resource_version);
        }
    }

    fn digest_cycles(&self, digest: &mut Digest) {
        digest.bool(self.cycle.is_some()).bool(self.suspended.is_some()).bool(self.group.is_some());
        if let Some(group) = &self.group {
            group.digest(digest);
        }

        if let Some(cycle) = &self.cycle {
            digest.str(cycle.queued.uid()).str(cycle.next.as_str()).len(cycle.feasible.len());
            digest.str(cycle.host.as_deref().unwrap_or_default());
            for total in cycle.scores.iter().flat_map(|scores| &scores.totals) {
                digest.i64(*total);
            }
        }

        digest.len(self.binding_cycles.len());
        for binding in self.binding_cycles.iter() {
            digest.str(binding.cycle.queued.uid()).str(&binding.host).len(binding.stage as usize);
            digest.bool(binding.cycle.is_stepped).str(binding.cancelled.as_deref().unwrap_or_default());
        }

        digest.len(self.shared.waiting_pods.len());
        for waiting in self.shared.waiting_pods.iter() {
            digest.str(waiting.pod_info.uid()).str(&waiting.node_name);
            digest.u64(waiting.since.as_nanos()).bool(waiting.signal.is_some());
            for (plugin, timeout) in &waiting.pending_plugins {
                digest.str(plugin).u64(u64::try_from(timeout.as_nanos()).unwrap_or(u64::MAX));
            }
        }

        digest.len(self.preemption_runs.len()).len(self.shared.preemption.preempting.len());
        for uid in self.shared.preemption.preempting.iter().chain(self.shared.preemption.protected.keys()) {
            digest.str(uid);
        }
    }
}
