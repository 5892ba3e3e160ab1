//! What-if queries, which run on a copy in a background thread and can be applied as a new branch.

use std::cell::RefCell;
use std::sync::Arc;
use std::thread::JoinHandle;

use schedscope_analysis::audit::{AcceptedFinding, AuditQuery, AuditScope};
use schedscope_analysis::whatif::WhatIfQuery;
use schedscope_analysis::{Analysis as _, AnalysisError};
use schedscope_api::Str;
use schedscope_debugger::changes::summarize;
use schedscope_debugger::{Debugger, Operation, OperationResult, Target};
use schedscope_sandbox::Sandbox;
use schedscope_sandbox::edit::parse::{ReadFile, parse_command};
use schedscope_sandbox::edit::{DrainMode, command_words};
use schedscope_sandbox::job::JobHandle;
use schedscope_sandbox::run::RunStep;

use super::playback::Playback;
use super::verdict;
use crate::command::WhatIfRequest;
use crate::cores::on_all_cores;
use crate::error::CommandError;
use crate::reply::Reply;
use crate::view::{WhatIfStatus, WhatIfView};

/// The latest what-if query. Dropping it cancels the query.
#[derive(Debug, Default)]
pub(super) struct WhatIf {
    n_queries: u64,
    job: JobHandle,
    thread: Option<JoinHandle<Result<WhatIfStatus, AnalysisError>>>,
    view: Option<Arc<WhatIfView>>,
    /// The finished audit from which the query was started.
    audit: Option<Arc<WhatIfView>>,
}

impl WhatIf {
    /// Parses a request as a list of edits and starts a query for them.
    pub fn start(&mut self, target: Target, request: &WhatIfRequest) -> Result<Reply, CommandError> {
        let arguments = command_words(&request.text);
        let (query, reply) = Query::parse(&arguments, &|name| {
            request.files.get(name).cloned().ok_or_else(|| format!("{name}: the file was not read").into())
        })?;

        let job = JobHandle::default();
        let thread = std::thread::Builder::new().name("what-if".to_owned()).spawn({
            let job = job.clone();
            move || query.run(&target.to_sandbox(), &job)
        });
        let thread = Some(thread.map_err(CommandError::WhatIfThread)?);

        let number = self.n_queries + 1;
        let view = WhatIfView { number, text: arguments.join(" "), status: WhatIfStatus::Running(0) };
        let audit = self.view.take().filter(|view| matches!(view.status, WhatIfStatus::Audited(_)));
        *self = Self { n_queries: number, job, thread, audit, view: Some(Arc::new(view)) };
        Ok(reply)
    }

    pub const fn is_running(&self) -> bool {
        self.thread.is_some()
    }

    /// Returns the query with its current progress or result.
    pub fn poll(&mut self) -> Option<Arc<WhatIfView>> {
        let view = self.view.as_mut()?;
        let status = match self.thread.take_if(|thread| thread.is_finished()).map(JoinHandle::join) {
            Some(Ok(Ok(status))) => status,
            Some(Ok(Err(error))) => WhatIfStatus::Failed(error.to_string()),
            Some(Err(_panic)) => WhatIfStatus::Failed("the simulation ended without a result".to_owned()),
            None if self.thread.is_some() => WhatIfStatus::Running(self.job.done()),
            None => return Some(Arc::clone(view)),
        };
        if status != view.status {
            Arc::make_mut(view).status = status;
        }
        Some(Arc::clone(view))
    }

    /// Applies the edits of the finished query in a new branch, and pauses.
    pub fn apply(&mut self, debugger: &mut Debugger, playback: &mut Playback) -> Result<Reply, CommandError> {
        let view = self.view.clone().ok_or(CommandError::NoWhatIf)?;
        let WhatIfStatus::Finished(report) = &view.status else { return Err(CommandError::WhatIfUnfinished) };
        playback.pause();
        debugger.begin_branch();

        // The report is about the pods as they run after these steps.
        for step in &report.startup.steps {
            debugger.apply(match *step {
                RunStep::Cycle => Operation::StepCycle,
                RunStep::Timeout => Operation::NextTimeout,
                RunStep::TimeTo(time) => Operation::TimeTo(time),
            });
        }

        let edits = report.edits.iter().cloned().chain(report.growth.edits());
        let mut descriptions: Vec<Str> = Vec::new();
        for edit in edits {
            let op = Operation::Edit(edit.clone());
            let result =
                if descriptions.is_empty() { debugger.change(&op) } else { debugger.continue_change(&op) };
            if let OperationResult::Edited(outcome) = result {
                descriptions.push(edit.recorded_text(&outcome?).into());
                debugger.extend_change(Some(summarize(&descriptions).into()));
            }
        }

        verdict::record(report, debugger);

        self.audit = None;
        self.discard();
        Ok(Reply::WhatIfApplied { query: view.text.clone(), branch: debugger.position().branch })
    }

    /// Discards the query, canceling it if it is still running.
    pub fn discard(&mut self) {
        self.job.cancel_all();
        self.thread = None;
        self.view = self.audit.take();
    }
}

impl Drop for WhatIf {
    fn drop(&mut self) {
        self.job.cancel_all();
    }
}

enum Query {
    Changes(WhatIfQuery),
    Audit(AuditQuery),
}

impl Query {
    /// Returns the query for the arguments of `:whatif`, and the reply with which it starts.
    fn parse(arguments: &[&str], read_file: ReadFile<'_>) -> Result<(Self, Reply), CommandError> {
        if let [WhatIfView::AUDIT, flags @ ..] = arguments {
            let query = AuditQuery { scope: parse_scope(flags, read_file)?, ..AuditQuery::new(on_all_cores) };
            return Ok((Self::Audit(query), Reply::Done));
        }

        let changes = parse_command(arguments, None, DrainMode::Force, read_file)?;
        if changes.edits.is_empty() {
            return Err(CommandError::EmptyWhatIf);
        }
        let reply = changes.ignored_flags.into_iter().next().map_or(Reply::Done, Reply::FlagIgnored);
        Ok((Self::Changes(WhatIfQuery { edits: changes.edits }), reply))
    }

    fn run(self, cluster: &Sandbox, job: &JobHandle) -> Result<WhatIfStatus, AnalysisError> {
        Ok(match self {
            Self::Changes(query) => WhatIfStatus::Finished(query.run(cluster, job)?.into()),
            Self::Audit(query) => WhatIfStatus::Audited(query.run(cluster, job)?.into()),
        })
    }
}

fn parse_scope(flags: &[&str], read_file: ReadFile<'_>) -> Result<AuditScope, CommandError> {
    let mut scope = AuditScope::ALL;
    let mut words = flags.iter().copied();
    while let Some(word) = words.next() {
        match word.split_once('=').or_else(|| Some((word, words.next()?))) {
            Some(("-n" | "--namespace", list)) => scope.select(list),
            Some(("--accept", file)) => {
                let file = file.trim_matches(['"', '\'']);
                let text = read_file(file).map_err(CommandError::UnreadableAcceptedFindings)?;
                scope.accepted.extend(AcceptedFinding::parse_all(file, &text)?);
            }
            _ => return Err(CommandError::AuditUsage),
        }
    }
    Ok(scope)
}

/// Returns the files that the arguments of `:whatif` name, which its [`WhatIfRequest`] must have.
pub fn what_if_files(text: &str) -> Vec<String> {
    let names = RefCell::new(Vec::new());

    // The session reports an error when it parses the request.
    let _ = Query::parse(&command_words(text), &|name| {
        names.borrow_mut().push(name.to_owned());
        Ok(String::new())
    });
    names.into_inner()
}
