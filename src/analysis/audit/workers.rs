//! Shares independent simulations between the caller's threads.

use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Mutex, MutexGuard, PoisonError};

use schedscope_sandbox::Sandbox;
use schedscope_sandbox::job::Canceled;

/// Calls a function once on each of one or more threads, and returns when all calls have returned.
pub type Workers = fn(&(dyn Fn() + Sync));

/// Calls `simulate` for each task with a copy of `cluster`, and returns the results in the order of the tasks.
pub(super) fn map<T: Sync, R: Send>(
    workers: Workers,
    cluster: &Sandbox,
    tasks: &[T],
    simulate: impl Fn(&Sandbox, &T) -> Result<R, Canceled> + Sync,
) -> Result<Vec<R>, Canceled> {
    let cluster = Mutex::new(cluster.clone());
    let next = AtomicUsize::new(0);
    let results = Mutex::new(Vec::from_iter(tasks.iter().map(|_| Err(Canceled))));

    workers(&|| {
        let cluster = lock(&cluster).clone();
        loop {
            let at = next.fetch_add(1, Ordering::Relaxed);
            let Some(Ok(result)) = tasks.get(at).map(|task| simulate(&cluster, task)) else { return };
            lock(&results)[at] = Ok(result);
        }
    });

    lock(&results).drain(..).collect()
}

pub(super) fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}
