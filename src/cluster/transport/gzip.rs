//! Decompresses the responses to requests that set `Accept-Encoding`. A watch must not, as the whole body is read.

use std::io::{self, Read as _};

use flate2::bufread::MultiGzDecoder;
use http::Response;
use http::header::{CONTENT_ENCODING, CONTENT_LENGTH};
use hyper::body::Bytes;
use tower::BoxError;

use super::MAX_RESPONSE_SIZE;

/// Whether the body of a response is compressed.
pub(super) fn is_compressed<B>(response: &Response<B>) -> bool {
    response.headers().get(CONTENT_ENCODING).is_some_and(|encoding| encoding == "gzip")
}

/// Decompresses a response. Fails if it is damaged or too large.
pub(super) async fn decompress(response: Response<Bytes>) -> Result<Response<Bytes>, BoxError> {
    let (mut parts, compressed) = response.into_parts();
    parts.headers.remove(CONTENT_ENCODING);
    parts.headers.remove(CONTENT_LENGTH);

    let text = tokio::task::spawn_blocking(move || inflate(&compressed, MAX_RESPONSE_SIZE)).await?.map_err(|error| {
        format!("decompressing the response: {error}: set disable-compression for the cluster in the kubeconfig")
    })?;
    Ok(Response::from_parts(parts, text.into()))
}

fn inflate(compressed: &[u8], max_size: usize) -> io::Result<Vec<u8>> {
    let mut text = Vec::new();
    let mut decoder = MultiGzDecoder::new(compressed);
    decoder.by_ref().take(max_size as u64).read_to_end(&mut text)?;
    if decoder.read(&mut [0])? > 0 {
        return Err(io::Error::other(format!("it has more than {max_size} bytes")));
    }
    Ok(text)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::transport::tests::gzipped;

    #[test]
    fn oversized_or_truncated_body_is_an_error() {
        let compressed = gzipped(&[b' '; 1000]);
        assert_eq!(inflate(&compressed, 1000).unwrap(), [b' '; 1000]);
        assert_eq!(inflate(&compressed, 999).unwrap_err().to_string(), "it has more than 999 bytes");
        assert!(inflate(&compressed[..compressed.len() - 1], 1000).is_err());
    }
}
