//! API discovery (groups, versions, resources), and the minimal OpenAPI that kubectl requests before it
//! writes.
//!
//! Both unaggregated and aggregated discovery (KEP-3352) are served. The OpenAPI documents contain no
//! schemas. They declare for each kind that writes accept `fieldValidation`, so that kubectl leaves
//! validation to the server.

use http::StatusCode;
use hyper::body::Bytes;
use serde_json::{Map, Value, json};

use schedscope_sandbox::store::resources::{Resource, ResourceId};

use crate::body::{ApiResponse, json_response, response, to_bytes};
use crate::route::{Route, parse};

const KUBERNETES_VERSION: &str = "v1.36.3";
/// The content type that kube-apiserver returns. The `@` in the requested media type is not valid in a
/// response.
const OPENAPI_V2_PROTOBUF: &str = "application/com.github.proto-openapi.spec.v2.v1.0+protobuf";
const AGGREGATED: &str = "application/json;g=apidiscovery.k8s.io;v=v2;as=APIGroupDiscoveryList";
const VERBS: [&str; 8] = ["create", "delete", "deletecollection", "get", "list", "patch", "update", "watch"];
/// The resources that can be created but store no objects, by group.
const ACTIONS: [(&str, &[Action]); 3] = [
    ("", &[("bindings", "Binding", true)]),
    (
        "authentication.k8s.io",
        &[("selfsubjectreviews", "SelfSubjectReview", false), ("tokenreviews", "TokenReview", false)],
    ),
    (
        "authorization.k8s.io",
        &[
            ("selfsubjectaccessreviews", "SelfSubjectAccessReview", false),
            ("selfsubjectrulesreviews", "SelfSubjectRulesReview", false),
            ("subjectaccessreviews", "SubjectAccessReview", false),
        ],
    ),
];

/// The plural and the kind of a resource, and whether it is namespaced.
type Action = (&'static str, &'static str, bool);

/// Returns the response for a discovery, version or OpenAPI path, or `None` for any other path.
pub(super) fn handle(path: &str, accept: &str) -> Option<ApiResponse> {
    let is_aggregated = accept.contains("as=APIGroupDiscoveryList") && accept.contains("v=v2");
    let ok = |value: &Value| Some(json_response(StatusCode::OK, value));

    match path {
        "/version" | "/version/" => return ok(&version()),
        "/openapi/v3" => return ok(&openapi_index()),
        // kubectl falls back to this path for kinds that it does not find elsewhere. An empty message is an
        // empty document.
        "/openapi/v2" if accept.contains("openapi.spec.v2") => {
            return Some(response(StatusCode::OK, OPENAPI_V2_PROTOBUF, Bytes::new()));
        }
        "/openapi/v2" => return ok(&json!({"swagger": "2.0", "info": {"title": "schedscope"}, "paths": {}})),
        "/" => {
            let paths =
                ["/api", "/api/v1", "/apis", "/healthz", "/livez", "/openapi/v3", "/readyz", "/version"];
            return ok(&json!({"paths": paths}));
        }
        _ => {}
    }

    if let Some(version) = path.strip_prefix("/openapi/v3/") {
        return openapi(version).map(|document| json_response(StatusCode::OK, &document));
    }

    match parse(path)? {
        Route::Core if is_aggregated => Some(aggregated(&[String::new()])),
        Route::Core => ok(&json!({
            "kind": "APIVersions", "versions": ["v1"],
            "serverAddressByClientCIDRs": [{"clientCIDR": "0.0.0.0/0", "serverAddress": "127.0.0.1"}],
        })),
        Route::Groups if is_aggregated => Some(aggregated(&groups())),
        Route::Groups => {
            let groups: Vec<Value> = groups().iter().map(|name| group(name)).collect();
            ok(&json!({"kind": "APIGroupList", "apiVersion": "v1", "groups": groups}))
        }
        Route::Group(name) if groups().contains(&name) => {
            let mut group = group(&name);
            group["kind"] = "APIGroup".into();
            group["apiVersion"] = "v1".into();
            ok(&group)
        }
        Route::Version(name, version) => {
            let resources = resource_list(&name, &version);
            if resources.is_empty() {
                return None;
            }
            let group_version = if name.is_empty() { version } else { format!("{name}/{version}") };
            ok(&json!({
                "kind": "APIResourceList", "apiVersion": "v1", "groupVersion": group_version,
                "resources": resources,
            }))
        }
        _ => None,
    }
}

fn version() -> Value {
    let version = KUBERNETES_VERSION;
    let mut parts = version.trim_start_matches('v').split('.');
    json!({
        "major": parts.next().unwrap_or_default(), "minor": parts.next().unwrap_or_default(),
        "gitVersion": format!("{version}+schedscope"), "gitCommit": "", "gitTreeState": "", "buildDate": "",
        "goVersion": "", "compiler": "rustc",
        "platform": "",
    })
}

/// Returns the names of all groups except the core group.
fn groups() -> Vec<String> {
    let all = ACTIONS.iter().map(|(group, _)| *group).chain(ResourceId::all().map(|id| id.get().group));
    let mut groups: Vec<String> = all.filter(|group| !group.is_empty()).map(str::to_owned).collect();
    groups.sort_unstable();
    groups.dedup();
    groups
}

/// Returns the versions of a group, the preferred one first.
fn versions(group: &str) -> Vec<&'static str> {
    if !actions_in(group).is_empty() {
        return vec!["v1"];
    }
    let mut versions: Vec<&str> =
        ResourceId::all().map(ResourceId::get).filter(|it| it.group == group).map(|it| it.version).collect();
    versions.sort_unstable();
    versions.dedup();
    versions
}

fn group(name: &str) -> Value {
    let version = |version: &&str| json!({"groupVersion": format!("{name}/{version}"), "version": version});
    let versions = versions(name);
    json!({
        "name": name,
        "versions": versions.iter().map(version).collect::<Vec<_>>(),
        "preferredVersion": versions.first().map(version),
    })
}

/// Returns the subresources of a resource as tuples of name, API version, kind and verbs.
fn subresources(
    resource: &Resource,
) -> Vec<(&'static str, &'static str, &'static str, &'static [&'static str])> {
    let mut subresources: Vec<(_, _, _, &[&str])> = Vec::new();
    if resource.has_status {
        subresources.push(("status", "", resource.kind, &["get", "patch", "update"]));
    }
    if resource.has_scale {
        subresources.push(("scale", "autoscaling/v1", "Scale", &["get", "patch", "update"]));
    }
    if resource.kind == "Pod" {
        subresources.push(("binding", "v1", "Binding", &["create"]));
        subresources.push(("eviction", "policy/v1", "Eviction", &["create"]));
    }
    subresources
}

fn actions_in(group: &str) -> &'static [Action] {
    ACTIONS.iter().find(|(name, _)| *name == group).map_or(&[], |(_, actions)| actions)
}

fn resources_in(group: &str, version: &str) -> impl Iterator<Item = &'static Resource> {
    ResourceId::all().map(ResourceId::get).filter(move |it| it.group == group && it.version == version)
}

fn add_aliases(entry: &mut Value, resource: &Resource) {
    if !resource.short_names.is_empty() {
        entry["shortNames"] = json!(resource.short_names);
    }
    if resource.is_in_all {
        entry["categories"] = json!(["all"]);
    }
}

fn resource_list(group: &str, version: &str) -> Vec<Value> {
    let action = |(plural, kind, is_namespaced): &Action| {
        json!({"name": plural, "singularName": kind.to_lowercase(), "namespaced": is_namespaced, "kind": kind,
            "verbs": ["create"]})
    };

    let mut list = Vec::new();
    if version == "v1" {
        list.extend(actions_in(group).iter().map(action));
    }

    for resource in resources_in(group, version) {
        let mut entry = json!({
            "name": resource.plural, "singularName": resource.kind.to_lowercase(),
            "namespaced": resource.is_namespaced, "kind": resource.kind, "verbs": VERBS,
        });
        add_aliases(&mut entry, resource);
        list.push(entry);

        for (name, api_version, kind, verbs) in subresources(resource) {
            let mut entry = json!({
                "name": format!("{}/{name}", resource.plural), "singularName": "",
                "namespaced": resource.is_namespaced, "kind": kind, "verbs": verbs,
            });
            if let Some((group, version)) = group_version(api_version) {
                entry["group"] = group.into();
                entry["version"] = version.into();
            }
            list.push(entry);
        }
    }
    list
}

/// Splits an `apiVersion` into group and version. Returns `None` if it is empty.
fn group_version(api_version: &str) -> Option<(&str, &str)> {
    (!api_version.is_empty()).then(|| api_version.split_once('/').unwrap_or(("", api_version)))
}

fn aggregated(groups: &[String]) -> ApiResponse {
    let item = |group: &String| {
        let version = |version| {
            let resources = aggregated_resources(group, version);
            json!({"version": version, "resources": resources, "freshness": "Current"})
        };
        let versions: Vec<Value> = versions(group).into_iter().map(version).collect();
        let mut metadata = json!({"creationTimestamp": null});
        if !group.is_empty() {
            metadata["name"] = group.clone().into();
        }
        json!({"metadata": metadata, "versions": versions})
    };

    let items: Vec<Value> = groups.iter().map(item).collect();
    let list = json!({
        "kind": "APIGroupDiscoveryList", "apiVersion": "apidiscovery.k8s.io/v2", "metadata": {}, "items": items,
    });
    response(StatusCode::OK, AGGREGATED, to_bytes(&list))
}

fn aggregated_resources(group: &str, version: &str) -> Vec<Value> {
    let scope = |is_namespaced: bool| if is_namespaced { "Namespaced" } else { "Cluster" };
    let kind_of =
        |group: &str, version: &str, kind: &str| json!({"group": group, "version": version, "kind": kind});
    let action = |&(plural, kind, is_namespaced): &Action| {
        json!({
            "resource": plural, "responseKind": kind_of(group, version, kind), "scope": scope(is_namespaced),
            "singularResource": kind.to_lowercase(), "verbs": ["create"],
        })
    };

    let mut list: Vec<Value> = actions_in(group).iter().map(action).collect();
    for resource in resources_in(group, version) {
        let mut entry = json!({
            "resource": resource.plural,
            "responseKind": kind_of(group, version, resource.kind),
            "scope": scope(resource.is_namespaced),
            "singularResource": resource.kind.to_lowercase(),
            "verbs": VERBS,
        });
        add_aliases(&mut entry, resource);

        let subresources: Vec<Value> = subresources(resource)
            .into_iter()
            .map(|(name, api_version, kind, verbs)| {
                let (group, version) = group_version(api_version).unwrap_or((group, version));
                json!({"subresource": name, "responseKind": kind_of(group, version, kind), "verbs": verbs})
            })
            .collect();
        if !subresources.is_empty() {
            entry["subresources"] = subresources.into();
        }
        list.push(entry);
    }
    list
}

/// Returns the path, group and version of each group version, such as `api/v1` and `apis/apps/v1`.
fn group_paths() -> Vec<(String, String, &'static str)> {
    let mut paths = vec![("api/v1".to_owned(), String::new(), "v1")];
    for group in groups() {
        for version in versions(&group) {
            paths.push((format!("apis/{group}/{version}"), group.clone(), version));
        }
    }
    paths
}

fn openapi_index() -> Value {
    let mut paths = Map::new();
    for (path, ..) in group_paths() {
        paths.insert(path.clone(), json!({"serverRelativeURL": format!("/openapi/v3/{path}")}));
    }
    json!({"paths": paths})
}

fn openapi(path: &str) -> Option<Value> {
    let (_, group, version) = group_paths().into_iter().find(|(candidate, ..)| candidate == path)?;
    let query = |name: &str| json!({"name": name, "in": "query", "required": false, "schema": {"type": "string", "uniqueItems": true}});

    let mut paths = Map::new();
    for resource in resources_in(&group, version) {
        let kind = json!({"group": group, "version": version, "kind": resource.kind});
        let write = |action: &str| {
            json!({
                "parameters": [query("dryRun"), query("fieldManager"), query("fieldValidation")],
                "responses": {"200": {"description": "OK"}},
                "x-kubernetes-action": action,
                "x-kubernetes-group-version-kind": kind,
            })
        };

        let namespaced = if resource.is_namespaced { "/namespaces/{namespace}" } else { "" };
        let collection = format!("/{path}{namespaced}/{}", resource.plural);
        paths.insert(format!("{collection}/{{name}}"), json!({"put": write("put"), "patch": write("patch")}));
        paths.insert(collection, json!({"post": write("post")}));
    }

    Some(json!({
        "openapi": "3.0.0", "info": {"title": "schedscope", "version": KUBERNETES_VERSION}, "paths": paths,
        "components": {"schemas": {}},
    }))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_resource_is_in_aggregated_and_unaggregated_discovery() {
        for id in ResourceId::all() {
            let resource = id.get();
            let plain = resource_list(resource.group, resource.version);
            assert!(plain.iter().any(|entry| entry["name"] == resource.plural), "{}", resource.plural);
            let aggregated = aggregated_resources(resource.group, resource.version);
            assert!(aggregated.iter().any(|entry| entry["resource"] == resource.plural));
        }
        assert_eq!(versions("scheduling.k8s.io"), ["v1", "v1alpha2"]);
    }

    #[test]
    fn non_discovery_paths_are_not_handled() {
        assert!(handle("/api/v1/pods", "*/*").is_none());
        assert!(handle("/apis/unknown", "*/*").is_none());
        assert!(handle("/openapi/v3/apis/unknown/v1", "*/*").is_none());
        assert!(handle("/apis/apps/v1", "*/*").is_some());
    }
}
