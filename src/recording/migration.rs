//! Converts what earlier format versions wrote to the current form. Only the reader calls it.
//!
//! Each version has only added records and inputs, so just the header differs.

use crate::header::Header;

/// The first format version whose header has the patch release.
const FIRST_FORMAT_WITH_PATCH: u64 = 3;
/// The only release that earlier programs reproduced. They wrote `v1.36`.
const FIRST_RELEASE: &str = "v1.36.3";

pub(crate) fn header(mut header: Header) -> Header {
    if header.format < FIRST_FORMAT_WITH_PATCH && header.kubernetes == "v1.36" {
        FIRST_RELEASE.clone_into(&mut header.kubernetes);
    }
    header
}
