//! Write handlers: convert a request to a session operation and build the response.
//!
//! Clients see the watch cache's resourceVersions. A client's version is checked against the cache and then
//! translated to the sandbox's internal version, which the sandbox checks again.

use std::sync::Arc;

use http::{Method, StatusCode};
use serde_json::{Value, json};

use schedscope_api::names::{default_prefix, random_suffix};
use schedscope_api::{NamespacedName, Rng, Str};
use schedscope_sandbox::store::field_manager::FieldManager;
use schedscope_sandbox::store::requests::patch::{PatchKind, patched};
use schedscope_sandbox::store::requests::{ClientRequest, ClientVerb, DeleteOptions, StatusError};
use schedscope_sandbox::store::resources::ResourceId;
use schedscope_sandbox::store::unstructured::{UpdateScope, array_at, set_metadata, string_at};

use crate::body::{ApiResponse, ApiResult, json_response, media_type, raw_json, to_bytes};
use crate::events_and_leases::{self, is_ephemeral};
use crate::field_manager::{check_apply, check_patch, is_apply};
use crate::filter::Filter;
use crate::publish::{Reply, SessionWriter, Written};
use crate::read::Representation;
use crate::route::{Query, Target};
use crate::status::{StatusDetails, check_version, method_not_allowed, stale_version, success};
use crate::watch_cache::{CachedObject, WatchCache};

const VERSION: &str = "/metadata/resourceVersion";

pub(super) struct WriteHandler<'a> {
    pub(super) cache: &'a WatchCache,
    pub(super) writer: &'a SessionWriter,
    pub(super) target: Target,
    pub(super) query: &'a Query,
    pub(super) manager: FieldManager,
    pub(super) representation: Representation,
}

impl WriteHandler<'_> {
    /// Executes the request.
    ///
    /// # Errors
    /// Returns an error if the request is invalid or the write is rejected.
    pub(super) async fn handle(self, method: &Method, content_type: &str, body: Option<Value>) -> ApiResult {
        let body = body.ok_or_else(|| StatusError::bad_request("the request has no body"));
        let subresource = self.target.subresource.as_deref();
        let scope = if subresource == Some("status") { UpdateScope::Status } else { UpdateScope::Main };

        match (method.as_str(), self.target.name.is_some(), subresource) {
            ("POST", false, None) => self.create(body?).await,
            ("POST", _, Some("binding")) => self.bind(&body?).await,
            ("POST", true, Some("eviction")) => {
                let body = body?;
                let options = &body["deleteOptions"];
                self.submit(ClientVerb::Evict(self.delete_options(options)?), options).await?;
                Ok(success(StatusCode::CREATED, &StatusDetails::default(), ""))
            }
            ("PUT", true, Some("scale")) => {
                self.scale(PatchKind::Merge, &json!({"spec": {"replicas": replicas_of(&body?)}})).await
            }
            ("PATCH", true, Some("scale")) if is_apply(content_type) => self.apply_scale(&body?).await,
            ("PATCH", true, Some("scale")) => self.scale(self.patch_kind(content_type)?, &body?).await,
            ("PUT", true, None | Some("status" | "finalize")) => {
                self.store(ClientVerb::Update(self.with_store_version(body?)?, scope)).await
            }
            ("PATCH", true, None | Some("status")) if is_apply(content_type) => {
                let config = body?;
                let resource = self.target.id.get();
                check_apply(self.query, &config, &resource.api_version(), resource.kind)?;
                let config = self.with_store_version(config)?;
                let is_forced = self.query.is_set("force");
                self.store(ClientVerb::Apply { config, scope, is_forced }).await
            }
            ("PATCH", true, None | Some("status")) => {
                let kind = self.patch_kind(content_type)?;
                self.store(ClientVerb::Patch { kind, patch: self.with_store_version(body?)?, scope }).await
            }
            ("DELETE", true, None) => self.delete(&body.unwrap_or_default()).await,
            ("DELETE", false, None) => self.delete_collection(&body.unwrap_or_default()).await,
            _ => Err(method_not_allowed()),
        }
    }

    fn cached(&self) -> Option<Arc<CachedObject>> {
        self.cache.get(self.target.id, &self.target.key())
    }

    /// Returns whether the query or the `DeleteOptions` in the body request a dry run.
    fn is_dry_run(&self, options: &Value) -> bool {
        self.query.is_dry_run() || !array_at(options, "/dryRun").is_empty()
    }

    fn request(&self, verb: ClientVerb) -> ClientRequest {
        ClientRequest {
            resource: self.target.id,
            key: self.target.key(),
            verb,
            manager: self.manager.clone(),
        }
    }

    async fn submit(&self, verb: ClientVerb, options: &Value) -> Reply {
        let is_dry_run = self.is_dry_run(options);
        let mut written = self.writer.write(self.request(verb), is_dry_run).await?;
        // The result of a dry run has not passed through the watch cache. `kubectl diff` compares it with what has.
        if is_dry_run
            && let Some(cached) = self.cached()
            && let Some(Ok(mut object)) = written.object.as_deref().map(serde_json::from_slice::<Value>)
        {
            set_metadata(&mut object, "resourceVersion", cached.version.to_string());
            written.object = Some(to_bytes(&object));
        }
        Ok(written)
    }

    fn respond(&self, code: StatusCode, written: Written) -> ApiResponse {
        if self.representation != Representation::Full
            && let Some(object) = self.cached()
        {
            return self.representation.respond(code, self.target.id, &object, self.cache.now());
        }
        raw_json(code, written.object.unwrap_or_default())
    }

    /// Translates the client's resourceVersion, if set, from the watch cache's version to the sandbox's.
    fn with_store_version(&self, mut value: Value) -> Result<Arc<Value>, StatusError> {
        if is_ephemeral(self.target.id) {
            return Ok(Arc::new(value));
        }
        // A missing object is reported by the write itself.
        let Some(cached) = self.cached() else { return Ok(Arc::new(value)) };

        if !string_at(&value, VERSION).is_empty() {
            check_version(self.target.id, &cached, &value)?;
            set_metadata(&mut value, "resourceVersion", cached.store_version.as_str());
        }

        // In a JSON Patch, any other version fails in the sandbox.
        let current = cached.version.to_string();
        for operation in value.as_array_mut().into_iter().flatten() {
            if operation["path"] == VERSION && operation["value"] == current {
                operation["value"] = cached.store_version.as_str().into();
            }
        }
        Ok(Arc::new(value))
    }

    async fn create(mut self, mut value: Value) -> ApiResult {
        let resource = self.target.id.get();
        let api_version = string_at(&value, "/apiVersion");
        let kind = string_at(&value, "/kind");
        if kind == "Binding" && self.target.id == ResourceId::PODS {
            return Err(StatusError::bad_request(
                "a Binding must be posted to bindings or pods/NAME/binding",
            ));
        }
        if !kind.is_empty() && (kind != resource.kind || api_version != resource.api_version()) {
            return Err(StatusError::bad_request(format!(
                "the API version in the data ({api_version}, {kind}) does not match the expected one ({}, {})",
                resource.api_version(),
                resource.kind
            )));
        }

        if resource.is_namespaced {
            self.resolve_namespace(string_at(&value, "/metadata/namespace"))?;
        }

        let name = match (string_at(&value, "/metadata/name"), string_at(&value, "/metadata/generateName")) {
            ("", prefix) if !prefix.is_empty() => self.generate_name(prefix),
            ("", _) => {
                default_prefix(resource.kind).map(|prefix| self.generate_name(prefix)).unwrap_or_default()
            }
            (name, _) => name.to_owned(),
        };
        self.target.name = Some(name.clone());
        if let Some(fields) = value.get_mut("metadata").and_then(Value::as_object_mut) {
            fields.shift_remove("resourceVersion");
        }

        let mut response =
            self.store(ClientVerb::Create(Arc::new(value))).await.map_err(|error| error.named(&name))?;
        *response.status_mut() = StatusCode::CREATED;
        Ok(response)
    }

    /// Checks the namespace of a new object against the path, and uses it if the path has none.
    fn resolve_namespace(&mut self, namespace: &str) -> Result<(), StatusError> {
        match &self.target.namespace {
            Some(in_path) if !namespace.is_empty() && namespace != in_path => Err(StatusError::bad_request(
                "the namespace of the provided object does not match the namespace sent on the request",
            )),
            Some(_) => Ok(()),
            None if namespace.is_empty() => {
                Err(StatusError::bad_request("an empty namespace may not be set during creation"))
            }
            None => {
                self.target.namespace = Some(namespace.to_owned());
                Ok(())
            }
        }
    }

    /// Returns an unused name that starts with `prefix`.
    fn generate_name(&self, prefix: &str) -> String {
        // Seeding the suffix with the cache version makes successive names differ.
        let name = |n: u64| format!("{prefix}{}", suffix(self.cache.version().wrapping_add(n)));
        let is_free = |name: &String| {
            let key = NamespacedName { name: name.as_str().into(), ..self.target.key() };
            self.cache.get(self.target.id, &key).is_none()
        };
        (0..1_000).map(name).find(is_free).unwrap_or_default()
    }

    /// Applies a create, update or patch and responds with the resulting object.
    async fn store(&self, verb: ClientVerb) -> ApiResult {
        let id = self.target.id;
        let key = self.target.key();
        let creates = matches!(verb, ClientVerb::Apply { .. }) && self.cached().is_none();
        let code = if creates { StatusCode::CREATED } else { StatusCode::OK };

        if is_ephemeral(id) {
            if key.name.is_empty() {
                let field = "metadata.name";
                let reason = "Required value: name or generateName is required";
                return Err(StatusError::with_field(format!("{field}: {reason}"), field, reason));
            }

            let now = self.cache.now();
            let object = if self.query.is_dry_run() {
                self.cache.require(id, &key)?
            } else {
                events_and_leases::write(self.cache, &self.request(verb), now)?
            };
            return Ok(self.representation.respond(code, id, &object, now));
        }

        let written = self.submit(verb, &Value::Null).await?;
        Ok(self.respond(code, written))
    }

    async fn bind(mut self, binding: &Value) -> ApiResult {
        let text = |pointer: &str| Some(string_at(binding, pointer)).filter(|text| !text.is_empty());
        self.resolve_namespace(string_at(binding, "/metadata/namespace"))?;
        match (&self.target.name, text("/metadata/name")) {
            (None, Some(name)) => self.target.name = Some(name.to_owned()),
            (None, None) => return Err(StatusError::bad_request("a Binding must have the name of its pod")),
            (Some(in_path), Some(name)) if in_path != name => {
                return Err(StatusError::bad_request("name in URL does not match name in Binding object"));
            }
            (Some(_), _) => {}
        }

        let kind = text("/target/kind").unwrap_or("Node");
        let node = string_at(binding, "/target/name");
        if kind != "Node" || node.is_empty() {
            let message = "Binding is invalid: target: a Node with a name is required";
            return Err(StatusError::new(422, "Invalid", message));
        }

        let verb = ClientVerb::Bind { node: node.into(), uid: text("/metadata/uid").map(Str::from) };
        self.submit(verb, &Value::Null).await?;
        Ok(success(StatusCode::CREATED, &StatusDetails::default(), ""))
    }

    /// Parses the delete options. The body takes precedence over the query.
    fn delete_options(&self, options: &Value) -> Result<DeleteOptions, StatusError> {
        let text = |pointer: &str| options.pointer(pointer).and_then(Value::as_str);
        let policy = text("/propagationPolicy").unwrap_or_else(|| self.query.get("propagationPolicy"));
        let grace = options["gracePeriodSeconds"]
            .as_i64()
            .or_else(|| self.query.get("gracePeriodSeconds").parse().ok());

        let resource_version = match text("/preconditions/resourceVersion") {
            Some(version) if !is_ephemeral(self.target.id) => {
                let cached = self.cached().filter(|cached| cached.version.to_string() == version);
                let cached = cached.ok_or_else(|| stale_version(self.target.id, &self.target.key().name))?;
                Some(cached.store_version.clone())
            }
            _ => None,
        };

        Ok(DeleteOptions {
            grace_seconds: grace.map(|seconds| u64::try_from(seconds).unwrap_or(1)),
            is_orphaning: policy == "Orphan" || options["orphanDependents"] == true,
            uid: text("/preconditions/uid").map(str::to_owned),
            resource_version,
        })
    }

    async fn delete(&self, options: &Value) -> ApiResult {
        let id = self.target.id;
        let key = self.target.key();
        let verb = ClientVerb::Delete(self.delete_options(options)?);
        let uid = self.cached().map(|cached| cached.uid.clone()).unwrap_or_default();
        if !is_ephemeral(id) {
            let written = self.submit(verb, options).await?;
            // Respond with the object if it is still terminating, and always for pods.
            if written.exists || id == ResourceId::PODS {
                return Ok(self.respond(StatusCode::OK, written));
            }
        } else if !self.is_dry_run(options) {
            events_and_leases::write(self.cache, &self.request(verb), self.cache.now())?;
        }
        Ok(success(StatusCode::OK, &StatusDetails { name: key.name.to_string(), resource: Some(id) }, &uid))
    }

    async fn delete_collection(&self, options: &Value) -> ApiResult {
        let id = self.target.id;
        let namespace = self.target.namespace.as_deref();
        let filter =
            Filter::new(id, namespace, self.query.get("labelSelector"), self.query.get("fieldSelector"))?;
        let objects = self.cache.list(id, namespace).objects;
        let keys: Vec<_> =
            objects.iter().filter(|object| filter.matches(object)).map(|object| object.key.clone()).collect();
        let parsed = self.delete_options(options)?;
        if is_ephemeral(id) {
            self.cache
                .change(|changes| keys.iter().for_each(|key| events_and_leases::remove(changes, id, key)));
        } else if !keys.is_empty() {
            self.submit(ClientVerb::DeleteMany(keys.into(), parsed), options).await?;
        }
        Ok(success(StatusCode::OK, &StatusDetails { name: String::new(), resource: Some(id) }, ""))
    }

    /// Sets the replica count by applying a patch to the `Scale` subresource.
    async fn scale(&self, kind: PatchKind, patch: &Value) -> ApiResult {
        let cached = self.cache.require(self.target.id, &self.target.key())?;
        let scale = patched(&scale_of(&cached.to_value()), kind, patch)?;
        self.check_scale(&cached, &scale)?;
        let patch = Arc::new(json!({"spec": {"replicas": replicas_of(&scale)}}));
        self.store_scale(ClientVerb::Patch { kind: PatchKind::Merge, patch, scope: UpdateScope::Main }).await
    }

    /// Sets or releases the replica count with a server-side apply to the `Scale` subresource.
    async fn apply_scale(&self, scale: &Value) -> ApiResult {
        check_apply(self.query, scale, "autoscaling/v1", "Scale")?;
        self.check_scale(&*self.cache.require(self.target.id, &self.target.key())?, scale)?;
        let replicas = scale.pointer("/spec/replicas");
        let config = Arc::new(replicas.map_or_else(|| json!({}), |it| json!({"spec": {"replicas": it}})));
        let is_forced = self.query.is_set("force");
        self.store_scale(ClientVerb::Apply { config, scope: UpdateScope::Main, is_forced }).await
    }

    fn check_scale(&self, cached: &CachedObject, scale: &Value) -> Result<(), StatusError> {
        check_version(self.target.id, cached, scale)?;
        let replicas = replicas_of(scale);
        if replicas.as_i64().is_none_or(|replicas| replicas < 0) {
            let message =
                format!("Scale {:?} is invalid: spec.replicas: Invalid value: {replicas}", cached.key.name);
            return Err(StatusError::new(422, "Invalid", message));
        }
        Ok(())
    }

    async fn store_scale(&self, verb: ClientVerb) -> ApiResult {
        let written = self.submit(verb, &Value::Null).await?;
        let value = written.object.and_then(|object| serde_json::from_slice::<Value>(&object).ok());
        let value = value.ok_or_else(|| StatusError::not_found(self.target.id, &self.target.key().name))?;
        Ok(json_response(StatusCode::OK, &scale_of(&value)))
    }

    fn patch_kind(&self, content_type: &str) -> Result<PatchKind, StatusError> {
        check_patch(self.query)?;
        match media_type(content_type) {
            "application/json-patch+json" => Ok(PatchKind::Json),
            "application/merge-patch+json" => Ok(PatchKind::Merge),
            "application/strategic-merge-patch+json" => Ok(PatchKind::Strategic),
            other => Err(StatusError::new(
                415,
                "UnsupportedMediaType",
                format!(
                    "unsupported patch type {other:?}: use application/json-patch+json, \
                     application/merge-patch+json, application/strategic-merge-patch+json or \
                     application/apply-patch+yaml"
                ),
            )),
        }
    }
}

fn replicas_of(value: &Value) -> Value {
    value.pointer("/spec/replicas").cloned().unwrap_or_else(|| json!(0))
}

fn suffix(seed: u64) -> String {
    random_suffix(&mut Rng::new(seed))
}

pub(super) fn scale_of(object: &Value) -> Value {
    let at = |pointer: &str| object.pointer(pointer).cloned();
    let metadata = |field: &str| at(&format!("/metadata/{field}")).unwrap_or_default();
    let selector = at("/spec/selector").unwrap_or_default();
    let labels = selector.get("matchLabels").unwrap_or(&selector).as_object().cloned().unwrap_or_default();
    let labels: Vec<String> =
        labels.iter().filter_map(|(key, value)| Some(format!("{key}={}", value.as_str()?))).collect();

    json!({
        "kind": "Scale", "apiVersion": "autoscaling/v1",
        "metadata": {
            "name": metadata("name"), "namespace": metadata("namespace"), "uid": metadata("uid"),
            "resourceVersion": metadata("resourceVersion"), "creationTimestamp": metadata("creationTimestamp"),
        },
        "spec": {"replicas": replicas_of(object)},
        "status": {
            "replicas": at("/status/replicas").unwrap_or_else(|| json!(0)), "selector": labels.join(","),
        },
    })
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::suffix;

    #[test]
    fn generated_suffixes_are_distinct_and_five_alphanumerics_long() {
        let names: BTreeSet<String> = (0..2_000).map(suffix).collect();
        assert!(names.len() > 1_990, "{}", names.len());
        assert!(names.iter().all(|name| name.len() == 5 && name.chars().all(|c| c.is_ascii_alphanumeric())));
    }
}
