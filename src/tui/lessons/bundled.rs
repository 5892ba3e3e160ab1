//! Parses the built-in lessons.

use schedscope_bundled::lessons::{BASICS, INTERNALS};

use super::file::{Lesson, LessonError};

/// Parses the built-in lessons. The courses follow each other, and share one numbering.
///
/// # Errors
/// Returns all errors found in the files. A test ensures that there are none.
pub fn course() -> Result<Vec<Lesson>, Vec<LessonError>> {
    let no_file = |name: &str| Err(format!("{name}: a built-in lesson cannot reference other files").into());
    let mut lessons = Vec::new();
    let mut errors = Vec::new();
    for (course, files) in [("basics", BASICS), ("internals", INTERNALS)] {
        for (id, text) in files {
            match Lesson::read(&format!("{id}.toml"), id, text, &no_file) {
                Ok(lesson) => lessons.push(Lesson { course, ..lesson }),
                Err(found) => errors.extend(found),
            }
        }
    }
    if errors.is_empty() { Ok(lessons) } else { Err(errors) }
}
