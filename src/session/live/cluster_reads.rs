//! Reads a live cluster before a command analyzes or forks it, so that the console knows what the command line knows.

use std::sync::Arc;
use std::sync::mpsc::RecvTimeoutError;
use std::time::{Duration, Instant};

use schedscope_cluster::list::read_cluster;
use schedscope_sandbox::Supplement;
use schedscope_sandbox::job::JobHandle;

use crate::command::{AnalysisCommand, NavigateCommand, RecordCommand, SessionCommand};
use crate::editor::EditorCommand;
use crate::error::CommandError;
use crate::fetcher::ClusterAccess;
use crate::reads::ReadResult;
use crate::save_request::SaveContent;

/// Maximum duration of a read.
const TIMEOUT: Duration = Duration::from_secs(300);
/// The interval at which a read checks whether its job is canceled.
const CANCEL_INTERVAL: Duration = Duration::from_millis(50);
/// How long a read of the cluster is reused for a command that applies the result of an analysis.
const MAX_AGE: Duration = Duration::from_secs(60);
/// How long a step waits. A scheduling cycle reads nothing that is not watched.
const STEP_TIMEOUT: Duration = Duration::from_secs(2);

/// Why a command needs a read.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Purpose {
    /// The command runs an analysis, and fails if the cluster cannot be read.
    Question,
    /// The command forks the cluster. If the read fails, later analyses of the fork warn about the missing objects.
    Fork,
    /// It forks the cluster to apply what the user has just seen.
    FollowUp,
    /// It runs or explains a cycle. Only the Events of the last hour are missing without the read.
    Step,
}

impl Purpose {
    const fn of(command: &SessionCommand) -> Option<Self> {
        use AnalysisCommand::{ApplyWhatIf, Capacity, Explain, Fix, TryFix, TryOnCycle, WhatIf};
        match command {
            SessionCommand::Analyze(Fix(_) | Capacity { .. } | WhatIf(_)) => Some(Self::Question),
            SessionCommand::Record(RecordCommand::Save(request))
                if matches!(request.content, SaveContent::Cluster) =>
            {
                Some(Self::Fork)
            }
            SessionCommand::Navigate(NavigateCommand::Fork)
            | SessionCommand::Editor(EditorCommand::Open(..)) => Some(Self::Fork),
            SessionCommand::Analyze(TryFix(_) | ApplyWhatIf)
            | SessionCommand::Editor(EditorCommand::Apply { .. }) => Some(Self::FollowUp),
            SessionCommand::StepPod(..) | SessionCommand::Analyze(Explain(_) | TryOnCycle(..)) => {
                Some(Self::Step)
            }
            _ => None,
        }
    }
}

/// The reads for the commands of one console.
pub(super) struct ClusterReads {
    /// `None` for an attached console, which must not make a scheduler list its cluster.
    cluster: Option<ClusterAccess>,
    last: Option<(Instant, Arc<Supplement>)>,
}

impl ClusterReads {
    pub const fn new(cluster: Option<ClusterAccess>) -> Self {
        Self { cluster, last: None }
    }

    /// Returns what a command needs beyond the watches. The read is a job, which the user can cancel.
    pub fn before(
        &mut self,
        command: &SessionCommand,
        job: &JobHandle,
    ) -> Result<Option<Arc<Supplement>>, CommandError> {
        let Some(cluster) = &self.cluster else { return Ok(None) };
        let Some(purpose) = Purpose::of(command) else { return Ok(None) };

        if purpose == Purpose::FollowUp
            && let Some((finished, supplement)) = &self.last
            && finished.elapsed() < MAX_AGE
        {
            return Ok(Some(Arc::clone(supplement)));
        }

        let guard = job.begin("reading the cluster");
        let limit = if purpose == Purpose::Step { STEP_TIMEOUT } else { TIMEOUT };
        match read_supplement(cluster, limit, job).map(Arc::new) {
            Ok(supplement) => {
                self.last = Some((Instant::now(), Arc::clone(&supplement)));
                Ok(Some(supplement))
            }
            Err(_) if purpose == Purpose::Question && guard.is_canceled() => Err(CommandError::Canceled),
            Err(error) if purpose == Purpose::Question => Err(CommandError::ReadCluster(error)),
            Err(error) => {
                tracing::warn!(target: "live", "the fork has only what the scheduler watches: reading the cluster: {error}");
                Ok(None)
            }
        }
    }
}

/// Reads what the command line reads. Blocks for at most `limit`, or until `job` is canceled.
fn read_supplement(cluster: &ClusterAccess, limit: Duration, job: &JobHandle) -> ReadResult<Supplement> {
    let (client, options) = (cluster.client.clone(), cluster.options(true));
    let read = async move {
        let dump = read_cluster(client.as_client(), &options).await?;
        Ok(tokio::task::spawn_blocking(move || Supplement::decode(dump, true)).await??)
    };
    let (sender, receiver) = std::sync::mpsc::channel();
    let task = cluster.runtime.spawn(async move {
        // The receiver is gone if the job was canceled.
        let _ = sender.send(tokio::time::timeout(limit, read).await);
    });

    loop {
        match receiver.recv_timeout(CANCEL_INTERVAL) {
            Ok(result) => return result.map_err(|_| format!("it takes more than {limit:?}"))?,
            Err(RecvTimeoutError::Timeout) => job.check().inspect_err(|_| task.abort())?,
            Err(error) => return Err(error.into()),
        }
    }
}
