//! Generates the bearer token and the kubeconfig for clients.

use base64::prelude::{BASE64_STANDARD, Engine as _};

use schedscope_https::crypto;

/// Returns a token of 128 secure random bits, or `None` if the system's random source fails.
pub(super) fn token() -> Option<String> {
    let mut bytes = [0; 16];
    crypto::provider().secure_random.fill(&mut bytes).ok()?;
    Some(bytes.iter().map(|byte| format!("{byte:02x}")).collect())
}

/// Returns a kubeconfig as JSON, which is also valid YAML.
pub(super) fn kubeconfig(url: &str, cert: &str, token: &str) -> String {
    let config = serde_json::json!({
        "apiVersion": "v1",
        "kind": "Config",
        "clusters": [{
            "name": "schedscope",
            "cluster": {"server": url, "certificate-authority-data": BASE64_STANDARD.encode(cert)},
        }],
        "users": [{"name": "schedscope", "user": {"token": token}}],
        "contexts": [{
            "name": "schedscope",
            "context": {"cluster": "schedscope", "user": "schedscope", "namespace": "default"},
        }],
        "current-context": "schedscope",
    });
    format!("{config:#}\n")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn two_tokens_differ() {
        let [a, b] = [token(), token()];
        assert!(a.as_ref().is_some_and(|token| token.len() == 32) && a != b);
    }
}
