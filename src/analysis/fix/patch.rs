//! JSON Patch (RFC 6902) operations of a fix. The same operations are simulated and printed for `kubectl patch`.
//!
//! Fixes only use `add`, `remove` and `replace`.

use json_patch::jsonptr::{PointerBuf, Token};
use json_patch::{AddOperation, PatchOperation, RemoveOperation, ReplaceOperation};
use serde::Serialize;
use serde_json::Value;

/// A JSON Patch operation.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[serde(tag = "op", rename_all = "lowercase")]
pub enum PatchOp {
    /// Sets a field or inserts an array element. The index `-` appends.
    Add {
        /// A JSON pointer.
        path: String,
        /// The value.
        value: Value,
    },
    /// Removes an existing value.
    Remove {
        /// A JSON pointer.
        path: String,
    },
    /// Replaces an existing value.
    Replace {
        /// A JSON pointer.
        path: String,
        /// The value.
        value: Value,
    },
}

/// The path of an operation is malformed or does not exist in the document.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("invalid patch path {0}")]
pub struct InvalidPath(pub String);

impl PatchOp {
    /// Creates an `add` operation.
    pub fn add(path: impl Into<String>, value: impl Into<Value>) -> Self {
        Self::Add { path: path.into(), value: value.into() }
    }

    /// Creates a `remove` operation.
    pub fn remove(path: impl Into<String>) -> Self {
        Self::Remove { path: path.into() }
    }

    /// Creates a `replace` operation.
    pub fn replace(path: impl Into<String>, value: impl Into<Value>) -> Self {
        Self::Replace { path: path.into(), value: value.into() }
    }

    /// Returns the target of the operation as a JSON pointer.
    pub fn path(&self) -> &str {
        match self {
            Self::Add { path, .. } | Self::Remove { path } | Self::Replace { path, .. } => path,
        }
    }

    /// Returns the operation with `root` prepended to its path.
    #[must_use]
    pub fn below(&self, root: &str) -> Self {
        let mut op = self.clone();
        let (Self::Add { path, .. } | Self::Remove { path } | Self::Replace { path, .. }) = &mut op;
        *path = format!("{root}{path}");
        op
    }

    /// Applies the operation to a document.
    ///
    /// # Errors
    /// Returns [`InvalidPath`] if the path is not a JSON pointer or does not exist in the document.
    pub fn apply(&self, document: &mut Value) -> Result<(), InvalidPath> {
        let invalid = || InvalidPath(self.path().to_owned());
        let path = PointerBuf::parse(self.path()).map_err(|_| invalid())?;
        let operation = match self.clone() {
            Self::Add { value, .. } => PatchOperation::Add(AddOperation { path, value }),
            Self::Remove { .. } => PatchOperation::Remove(RemoveOperation { path }),
            Self::Replace { value, .. } => PatchOperation::Replace(ReplaceOperation { path, value }),
        };
        json_patch::patch(document, &[operation]).map_err(|_| invalid())
    }
}

/// Escapes a map key for use in a JSON pointer (RFC 6901).
pub(super) fn key(name: &str) -> String {
    Token::new(name).encoded().to_owned()
}

#[cfg(test)]
#[expect(clippy::unwrap_used, reason = "a test fails by panicking")]
mod tests {
    use super::*;
    use serde_json::json;

    #[test]
    fn operations_follow_rfc_6902() {
        // Examples of appendix A: A.1, A.2, A.3, A.4, A.5, A.16.
        for (document, op, expected) in [
            (json!({"foo": "bar"}), PatchOp::add("/baz", "qux"), json!({"foo": "bar", "baz": "qux"})),
            (
                json!({"foo": ["bar", "baz"]}),
                PatchOp::add("/foo/1", "qux"),
                json!({"foo": ["bar", "qux", "baz"]}),
            ),
            (json!({"baz": "qux", "foo": "bar"}), PatchOp::remove("/baz"), json!({"foo": "bar"})),
            (
                json!({"foo": ["bar", "qux", "baz"]}),
                PatchOp::remove("/foo/1"),
                json!({"foo": ["bar", "baz"]}),
            ),
            (json!({"baz": "qux"}), PatchOp::replace("/baz", "boo"), json!({"baz": "boo"})),
            (
                json!({"foo": ["bar"]}),
                PatchOp::add("/foo/-", json!(["abc", "def"])),
                json!({"foo": ["bar", ["abc", "def"]]}),
            ),
            (json!({"a/b": 1}), PatchOp::replace(format!("/{}", key("a/b")), 2), json!({"a/b": 2})),
        ] {
            let mut changed = document.clone();
            op.apply(&mut changed).unwrap();
            assert_eq!(changed, expected, "{op:?}");
        }
        let mut document = json!({"foo": []});
        assert_eq!(PatchOp::remove("/bar").apply(&mut document), Err(InvalidPath("/bar".into())));
        assert_eq!(PatchOp::replace("/foo/0", 1).apply(&mut document), Err(InvalidPath("/foo/0".into())));
    }
}
