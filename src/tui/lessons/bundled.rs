//! The built-in lessons, in course order.

use super::file::{Lesson, LessonError};

macro_rules! files {
    ($($id:literal)+) => {
        &[$(($id, include_str!(concat!("../../../recordings/lessons/", $id, ".toml"))),)+]
    };
}

/// The lesson files, as pairs of ID and TOML text.
const FILES: &[(&str, &str)] = files! {
    "queues"
    "backoff"
    "gates"
    "filter"
    "score"
    "normalization"
    "node-affinity"
    "taints"
    "ports"
    "pod-affinity"
    "spread"
    "images"
    "preemption"
    "budgets"
    "volumes"
    "volume-limits"
    "binding"
    "devices"
    "gangs"
    "profiles"
    "hints"
    "sampling"
    "reading"
};

/// Parses the built-in lessons.
///
/// # Errors
/// Returns all errors found in the files. A test ensures that there are none.
pub fn course() -> Result<Vec<Lesson>, Vec<LessonError>> {
    let no_file = |name: &str| Err(format!("{name}: a built-in lesson cannot reference other files").into());
    let mut lessons = Vec::new();
    let mut errors = Vec::new();
    for (id, text) in FILES {
        match Lesson::read(&format!("{id}.toml"), id, text, &no_file) {
            Ok(lesson) => lessons.push(lesson),
            Err(found) => errors.extend(found),
        }
    }
    if errors.is_empty() { Ok(lessons) } else { Err(errors) }
}
