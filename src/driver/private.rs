//! Files that are nobody's business but their owner's.
//!
//! On Unix that is a mode. On Windows a file has the rights of its folder, and those below a person's profile are theirs
//! alone.

use std::fs::OpenOptions;

/// Only the owner may read and write.
#[cfg(unix)]
const MODE: u32 = 0o600;

/// Options for writing with which a new file is its owner's alone.
pub fn options() -> OpenOptions {
    let mut options = OpenOptions::new();
    options.write(true);
    #[cfg(unix)]
    std::os::unix::fs::OpenOptionsExt::mode(&mut options, MODE);
    options
}

/// Takes from others what they may do with an ordinary file that was there already.
///
/// # Errors
/// If its mode cannot be read or changed.
#[cfg(unix)]
pub fn restrict(file: &std::fs::File) -> std::io::Result<()> {
    use std::os::unix::fs::PermissionsExt as _;
    let metadata = file.metadata()?;
    if metadata.is_file() && metadata.permissions().mode() & 0o777 != MODE {
        file.set_permissions(std::fs::Permissions::from_mode(MODE))?;
    }
    Ok(())
}
