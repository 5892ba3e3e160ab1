//! Creates files that only their owner can access.
//!
//! On Unix this sets the file mode. On Windows a file inherits the permissions of its directory, and
//! directories under a user's profile are private.

use std::fs::{DirBuilder, OpenOptions};
use std::path::Path;

/// Only the owner may read and write.
#[cfg(unix)]
pub(crate) const MODE: u32 = 0o600;

/// Returns write options that create files accessible only to their owner.
pub fn options() -> OpenOptions {
    let mut options = OpenOptions::new();
    options.write(true);
    #[cfg(unix)]
    std::os::unix::fs::OpenOptionsExt::mode(&mut options, MODE);
    options
}

/// Creates a directory that only its owner can access, unless it exists.
///
/// # Errors
/// Returns an error if the directory or one of its parents cannot be created.
pub fn create_directory(path: &Path) -> std::io::Result<()> {
    let mut builder = DirBuilder::new();
    #[cfg(unix)]
    std::os::unix::fs::DirBuilderExt::mode(&mut builder, 0o700);
    builder.recursive(true).create(path)
}

/// Restricts an existing regular file to its owner.
///
/// # Errors
/// Returns an error if the file's mode cannot be read or changed.
#[cfg(unix)]
pub fn restrict(file: &std::fs::File) -> std::io::Result<()> {
    use std::os::unix::fs::PermissionsExt as _;
    let metadata = file.metadata()?;
    if metadata.is_file() && metadata.permissions().mode() & 0o777 != MODE {
        file.set_permissions(std::fs::Permissions::from_mode(MODE))?;
    }
    Ok(())
}
