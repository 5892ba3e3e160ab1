//! A progress bar on standard error for work that takes more than a second.

use std::fs::File;
use std::io::IsTerminal as _;
use std::sync::mpsc::{self, RecvTimeoutError, Sender};
use std::thread::JoinHandle;
use std::time::Duration;

use indicatif::{ProgressBar, ProgressDrawTarget, ProgressStyle};
use schedscope_input::{Progress, Task, TrackedFile};
use schedscope_sandbox::job::JobHandle;

use crate::cli::output::visible;

/// How long the work runs before the bar appears.
const DELAY: Duration = Duration::from_secs(1);
/// The interval at which the bar is redrawn.
const TICK: Duration = Duration::from_millis(200);
const BYTES: &str = "{msg} [{wide_bar}] {bytes}/{total_bytes} {elapsed}";
const PERCENT: &str = "{msg} [{wide_bar}] {percent}% {elapsed}";

/// Starts the bar of a task of `total` bytes.
pub(crate) fn start(task: Task<'_>, total: u64) -> Box<dyn Progress> {
    Box::new(Bar::start(&task.to_string(), total, BYTES))
}

/// Starts a task that the caller shows. The bar follows it, and is finished when the task ends.
pub(crate) fn start_hidden(total: u64) -> (Box<dyn Progress>, ProgressBar) {
    let bar = ProgressBar::with_draw_target(Some(total), ProgressDrawTarget::hidden());
    (Box::new(Bar { bar: bar.clone(), drawing: None }), bar)
}

/// Runs a job that reports its total, with a bar.
pub(crate) fn of_job<R>(task: &str, run: impl FnOnce(&JobHandle) -> R) -> R {
    let shown = Bar::start(task, 100, PERCENT);
    let job = JobHandle::default();
    let bar = shown.bar.clone();
    job.on_progress(move |progress| {
        bar.set_position(progress.and_then(|it| it.percent()).unwrap_or(100).into())
    });
    let _running = job.begin(task);
    run(&job)
}

/// The progress of one task. It is shown only on a terminal, and is erased when it is dropped.
#[derive(Debug)]
struct Bar {
    bar: ProgressBar,
    /// The thread that draws the bar. It stops when the channel is closed.
    drawing: Option<(Sender<()>, JoinHandle<()>)>,
}

impl Bar {
    /// Starts a task. Nothing is shown if the total is 0, as it is for a pipe, whose writer may
    /// be prompting on the same terminal.
    fn start(task: &str, total: u64, template: &str) -> Self {
        let style = ProgressStyle::with_template(template).unwrap_or_else(|_| ProgressStyle::default_bar());
        let bar = ProgressBar::with_draw_target(Some(total), ProgressDrawTarget::hidden())
            .with_style(style.progress_chars("=> "))
            .with_message(visible(task));
        if total == 0 || !std::io::stderr().is_terminal() {
            return Self { bar, drawing: None };
        }

        let (stop, stopped) = mpsc::channel();
        let drawn = bar.clone();
        let draw = move || {
            let is_running_after = |wait| stopped.recv_timeout(wait) == Err(RecvTimeoutError::Timeout);
            if is_running_after(DELAY) {
                drawn.set_draw_target(ProgressDrawTarget::stderr());
                drawn.tick();
                while is_running_after(TICK) {
                    drawn.tick();
                }
            }
        };

        // If no thread can be started, the work proceeds without a bar.
        let thread = std::thread::Builder::new().name("progress".to_owned()).spawn(draw).ok();
        Self { bar, drawing: thread.map(|thread| (stop, thread)) }
    }
}

impl Progress for Bar {
    fn position(&self) -> u64 {
        self.bar.position()
    }

    fn set_position(&self, bytes: u64) {
        self.bar.set_position(bytes);
    }

    fn track(&self, file: File) -> Box<dyn TrackedFile> {
        Box::new(self.bar.wrap_read(file))
    }
}

impl Drop for Bar {
    fn drop(&mut self) {
        if let Some((stop, thread)) = self.drawing.take() {
            drop(stop);
            let _ = thread.join();
        }
        self.bar.finish_and_clear();
    }
}
