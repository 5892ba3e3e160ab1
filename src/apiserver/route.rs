//! Parses request paths and query strings.

use std::collections::BTreeMap;

use percent_encoding::percent_decode_str;

use schedscope_api::NamespacedName;
use schedscope_sandbox::store::resources::ResourceId;

/// A path below `/api` or `/apis`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Route {
    /// `/api`.
    Core,
    /// `/apis`.
    Groups,
    /// `/apis/GROUP`.
    Group(String),
    /// `/api/v1`, `/apis/GROUP/VERSION`.
    Version(String, String),
    /// A collection, an object or a subresource.
    Objects(Target),
    /// The resource `bindings` in this namespace, which is another way to the subresource `pods/binding`.
    Bindings(String),
    /// A resource that is never stored, such as `selfsubjectaccessreviews`.
    Review(String, String),
}

/// The resource, object and subresource that a request path addresses.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Target {
    pub(super) id: ResourceId,
    pub(super) namespace: Option<String>,
    pub(super) name: Option<String>,
    pub(super) subresource: Option<String>,
}

impl Target {
    /// Returns the object's key, with empty strings for the parts that the path lacks.
    pub(super) fn key(&self) -> NamespacedName {
        let [namespace, name] = [&self.namespace, &self.name].map(|part| part.as_deref().unwrap_or_default());
        NamespacedName::new(namespace, name)
    }
}

/// Parses a path. Returns `None` if the path is not served.
pub(super) fn parse(path: &str) -> Option<Route> {
    let parts: Vec<String> =
        path.split('/').filter(|part| !part.is_empty()).map(|part| unescape(part, false)).collect();
    let parts: Vec<&str> = parts.iter().map(String::as_str).collect();

    let (group, version, rest) = match parts.as_slice() {
        ["api"] => return Some(Route::Core),
        ["apis"] => return Some(Route::Groups),
        ["apis", group] => return Some(Route::Group((*group).to_owned())),
        ["api", version, rest @ ..] => ("", *version, rest),
        ["apis", group, version, rest @ ..] => (*group, *version, rest),
        _ => return None,
    };

    if rest.is_empty() {
        return Some(Route::Version(group.to_owned(), version.to_owned()));
    }
    if let ["authentication.k8s.io" | "authorization.k8s.io", "v1"] = [group, version]
        && let [resource] = rest
    {
        return Some(Route::Review(group.to_owned(), (*resource).to_owned()));
    }

    if let ("", "v1", ["namespaces", namespace, "bindings"]) = (group, version, rest) {
        return Some(Route::Bindings((*namespace).to_owned()));
    }

    let find = |plural: &str| ResourceId::of(group, plural).filter(|id| id.get().version == version);
    let text = |part: &str| Some(part.to_owned());
    let (resource, namespace, rest) = match rest {
        // Subresources of the Namespace itself.
        ["namespaces", _, "status" | "finalize"] if group.is_empty() => {
            (find("namespaces")?, None, rest.get(1..)?)
        }
        ["namespaces", namespace, resource, rest @ ..] => (find(resource)?, text(namespace), rest),
        [resource, rest @ ..] => (find(resource)?, None, rest),
        [] => return None,
    };
    if namespace.is_some() && !resource.get().is_namespaced {
        return None;
    }

    let (name, subresource) = match rest {
        [] => (None, None),
        [name] => (text(name), None),
        [name, subresource] => (text(name), text(subresource)),
        _ => return None,
    };
    if name.is_some() && namespace.is_none() && resource.get().is_namespaced {
        return None;
    }

    Some(Route::Objects(Target { id: resource, namespace, name, subresource }))
}

/// Query parameters. If a name is repeated, the first value wins.
#[derive(Clone, Debug, Default)]
pub(super) struct Query(BTreeMap<String, String>);

impl Query {
    pub(super) fn new(query: &str) -> Self {
        let mut parameters = BTreeMap::new();
        for pair in query.split('&').filter(|pair| !pair.is_empty()) {
            let (name, value) = pair.split_once('=').unwrap_or((pair, ""));
            parameters.entry(unescape(name, true)).or_insert_with(|| unescape(value, true));
        }
        Self(parameters)
    }

    pub(super) fn get(&self, name: &str) -> &str {
        self.0.get(name).map_or("", String::as_str)
    }

    /// Returns whether a Boolean parameter is set. As for kube-apiserver, every value counts except `0` and `false`.
    pub(super) fn is_set(&self, name: &str) -> bool {
        self.0.get(name).is_some_and(|value| value != "0" && !value.eq_ignore_ascii_case("false"))
    }

    pub(super) fn is_dry_run(&self) -> bool {
        self.get("dryRun") == "All"
    }
}

/// Percent-decodes a path segment or a query component. In a query, `+` stands for a space.
fn unescape(text: &str, is_query: bool) -> String {
    let text = if is_query { &text.replace('+', " ") } else { text };
    percent_decode_str(text).decode_utf8_lossy().into_owned()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn paths_are_routed_like_kube_apiserver() {
        let objects = |group: &str, plural: &str, rest: [Option<&str>; 3]| {
            let [namespace, name, subresource] = rest.map(|text| text.map(str::to_owned));
            let id = ResourceId::of(group, plural).unwrap();
            Some(Route::Objects(Target { id, namespace, name, subresource }))
        };
        for (path, route) in [
            ("/api", Some(Route::Core)),
            ("/apis/", Some(Route::Groups)),
            ("/api/v1", Some(Route::Version(String::new(), "v1".to_owned()))),
            ("/api/v1/pods", objects("", "pods", [None, None, None])),
            (
                "/api/v1/namespaces/a/pods/b/binding",
                objects("", "pods", [Some("a"), Some("b"), Some("binding")]),
            ),
            ("/api/v1/namespaces/a", objects("", "namespaces", [None, Some("a"), None])),
            ("/api/v1/namespaces/a/status", objects("", "namespaces", [None, Some("a"), Some("status")])),
            (
                "/apis/apps/v1/namespaces/a/deployments",
                objects("apps", "deployments", [Some("a"), None, None]),
            ),
            (
                "/apis/rbac.authorization.k8s.io/v1/clusterroles/a%3Ab",
                objects("rbac.authorization.k8s.io", "clusterroles", [None, Some("a:b"), None]),
            ),
            ("/apis/apps/v1beta1/deployments", None),
            ("/apis/apps/v1/unknown", None),
            ("/api/v1/pods/b", None),
            ("/api/v1/namespaces/a/nodes", None),
            ("/other", None),
        ] {
            assert_eq!(parse(path), route, "{path}");
        }
    }

    #[test]
    fn queries_are_unescaped() {
        let query = Query::new("labelSelector=a%3Db%2Cc+in+%28d%29&watch=true&limit=5&x");
        assert_eq!(query.get("labelSelector"), "a=b,c in (d)");
        assert!(query.is_set("watch") && !query.is_set("absent"));
        let is_set = |text| Query::new(text).is_set("watch");
        assert_eq!(["watch=True", "watch", "watch=False", "watch=0"].map(is_set), [true, true, false, false]);
        assert_eq!(query.get("missing"), "");
        assert_eq!(Query::new("a=%zz%4").get("a"), "%zz%4");
    }
}
