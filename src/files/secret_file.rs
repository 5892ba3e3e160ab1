//! Creates files that only their owner can access.
//!
//! On Unix this sets the file mode. On Windows a file inherits the permissions of its directory, and
//! directories under a user's profile are private.

use std::fs::OpenOptions;

/// Only the owner may read and write.
#[cfg(unix)]
const MODE: u32 = 0o600;

/// Returns write options that create files accessible only to their owner.
pub fn options() -> OpenOptions {
    let mut options = OpenOptions::new();
    options.write(true);
    #[cfg(unix)]
    std::os::unix::fs::OpenOptionsExt::mode(&mut options, MODE);
    options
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
