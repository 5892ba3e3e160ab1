//! Reads and merges kubeconfig files. An entry is decoded only if it is used, so that no other can cause an error.
//!
//! See <https://kubernetes.io/docs/concepts/configuration/organize-cluster-access-kubeconfig/#merging-kubeconfig-files>.

use std::io::{self, ErrorKind};
use std::path::{Path, PathBuf};

use serde::de::DeserializeOwned;
use serde_json::Value;
use serde_saphyr::DuplicateKeyPolicy;

/// A kubeconfig cannot be used. No message quotes a value, which may be a secret.
#[derive(Debug, thiserror::Error)]
pub enum FileError {
    /// The file cannot be read.
    #[error("{path}: {1}", path = .0.display())]
    Read(PathBuf, io::Error),
    /// The file is no YAML mapping. Contains the position, if there is one.
    #[error("{path}: not a valid kubeconfig{1}", path = .0.display())]
    Syntax(PathBuf, String),
    /// A field of an entry is missing or has another type.
    #[error("{path}: {section} {name:?}: invalid {field}", path = path.display())]
    Entry {
        /// The file.
        path: PathBuf,
        /// `cluster`, `user` or `context`.
        section: &'static str,
        /// The entry's name.
        name: String,
        /// The path of the field.
        field: String,
    },
}

/// The documents of the files that exist, in the order of their precedence.
pub(crate) struct Files(Vec<(PathBuf, Value)>);

impl Files {
    /// Reads the files. Like kubectl, it skips those that are missing, unless all are.
    pub fn read(paths: &[PathBuf]) -> Result<Self, FileError> {
        let mut documents = Vec::new();
        let mut missing = Vec::new();
        for path in paths {
            match schedscope_files::read(path) {
                Ok(bytes) => documents.extend(parse(path, &bytes)?.into_iter().map(|it| (path.clone(), it))),
                Err(error) if error.kind() == ErrorKind::NotFound => {
                    missing.push(FileError::Read(path.clone(), error))
                }
                Err(error) => return Err(FileError::Read(path.clone(), error)),
            }
        }

        let is_any_found = missing.len() < paths.len();
        missing.pop().filter(|_| !is_any_found).map_or(Ok(Self(documents)), Err)
    }

    pub fn current_context(&self) -> Option<&str> {
        // kubectl writes an empty name to a file that selects no context.
        self.0.iter().filter_map(|(_, file)| file["current-context"].as_str()).find(|name| !name.is_empty())
    }

    /// Returns the first `cluster`, `user` or `context` with this name, and the file that has it.
    pub fn entry<T: DeserializeOwned>(
        &self,
        section: &'static str,
        name: &str,
    ) -> Result<Option<(T, &Path)>, FileError> {
        let found = self.0.iter().find_map(|(path, file)| {
            let entry = file[format!("{section}s")].as_array()?.iter().find(|entry| entry["name"] == name)?;
            Some((path, entry.get(section).filter(|fields| !fields.is_null())))
        });
        let Some((path, fields)) = found else { return Ok(None) };

        let mut fields = fields.cloned().unwrap_or_else(|| Value::Object(serde_json::Map::new()));
        remove_nulls(&mut fields);
        let entry = serde_path_to_error::deserialize(fields).map_err(|error| {
            let field =
                if error.path().iter().len() == 0 { section.to_owned() } else { error.path().to_string() };
            FileError::Entry { path: path.clone(), section, name: name.to_owned(), field }
        })?;
        Ok(Some((entry, path)))
    }
}

fn parse(path: &Path, mut bytes: &[u8]) -> Result<Vec<Value>, FileError> {
    let options = serde_saphyr::options! { duplicate_keys: DuplicateKeyPolicy::LastWins };
    let documents: Result<Vec<Value>, _> = serde_saphyr::read_with_options(&mut bytes, options).collect();

    let position = |at: serde_saphyr::Location| format!(": line {}, column {}", at.line(), at.column());
    match documents {
        Ok(documents) if documents.iter().all(|it| it.is_object() || it.is_null()) => Ok(documents),
        Ok(_) => Err(FileError::Syntax(path.to_owned(), String::new())),
        Err(error) => {
            Err(FileError::Syntax(path.to_owned(), error.location().map(position).unwrap_or_default()))
        }
    }
}

/// In Go, a field that is null keeps its default. The extensions belong to other programs.
fn remove_nulls(value: &mut Value) {
    match value {
        Value::Object(fields) => {
            fields.retain(|_, field| !field.is_null());
            fields
                .iter_mut()
                .filter(|(name, _)| *name != "extensions")
                .for_each(|(_, field)| remove_nulls(field));
        }
        Value::Array(items) => items.iter_mut().for_each(remove_nulls),
        _ => {}
    }
}

#[cfg(test)]
mod tests {
    use kube::config::AuthInfo;

    use super::*;

    fn error_of(text: &str) -> String {
        let path = Path::new("config");
        let files = parse(path, text.as_bytes())
            .map(|all| Files(all.into_iter().map(|it| (path.into(), it)).collect()));
        files.and_then(|files| files.entry::<AuthInfo>("user", "a").map(|_| ())).unwrap_err().to_string()
    }

    #[test]
    fn an_error_names_the_file_the_entry_and_the_field_but_quotes_nothing() {
        assert_eq!(
            error_of("users:\n- name: a\n  user: {token: [secret]}\n"),
            r#"config: user "a": invalid token"#
        );
        assert_eq!(
            error_of("users:\n- name: a\n  user: {exec: {args: secret}}\n"),
            r#"config: user "a": invalid exec.args"#
        );
        assert_eq!(error_of("users:\n- name: a\n  user: secret\n"), r#"config: user "a": invalid user"#);
        assert_eq!(error_of("secret"), "config: not a valid kubeconfig");

        let error = error_of("users:\n- name: a\n  user: {token: secret\n");
        assert!(
            error.starts_with("config: not a valid kubeconfig: line ") && !error.contains("secret"),
            "{error}"
        );
    }
}
