//! Stack growth for deeply nested expressions.
//!
//! Expressions can be nested 250 levels deep, and deeper after macro expansion, which can overflow a thread's
//! stack.

/// The free stack space required to enter a level of nesting, in bytes.
const MARGIN: usize = 192 << 10;
/// The size of a new stack segment, in bytes.
const ADDED: usize = 2 << 20;

/// Runs one level of a recursion, on a new stack segment if little space is left.
pub(super) fn with_stack<T>(level: impl FnOnce() -> T) -> T {
    stacker::maybe_grow(MARGIN, ADDED, level)
}
