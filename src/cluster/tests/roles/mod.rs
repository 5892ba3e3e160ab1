//! Compares the roles in `deploy/` with every kind of request that the code can build.
//!
//! `cluster::rbac` shows on a real API server that each rule is needed, and covers the Lease.

use std::collections::BTreeSet;
use std::convert::Infallible;
use std::path::Path;
use std::sync::{Arc, Mutex};

use http::{Request, Response};
use kube::client::Body;
use serde_json::{Value, json};

use schedscope_api::conversion::api_group;
use schedscope_api::objects::{Condition, PodCondition};
use schedscope_api::{Kind, NamespacedName, Object, Time};
use schedscope_scheduler::effect::{Effect, EffectId, EffectKind};
use schedscope_scheduler::framework::{ApiWrite, WriteVerb};
use schedscope_scheduler::view::ObjectEvent;

use crate::list::built_in_resources;
use crate::requests::{self, ApiRequest};
use crate::write_gate::WriteGate;
use crate::writer::{EffectContext, Writer};

/// The plugins that write objects, with each verb that they name and the kinds that they use it for.
const PLUGIN_WRITES: [(&str, WriteVerb, &[Kind]); 7] = [
    ("dynamic_resources", WriteVerb::Create, &[Kind::ResourceClaim]),
    ("dynamic_resources", WriteVerb::Delete, &[Kind::ResourceClaim]),
    ("dynamic_resources", WriteVerb::PatchStatus, &[Kind::Pod]),
    ("dynamic_resources", WriteVerb::RemoveReservation, &[Kind::ResourceClaim]),
    ("dynamic_resources", WriteVerb::Update, &[Kind::ResourceClaim]),
    ("dynamic_resources", WriteVerb::UpdateStatus, &[Kind::ResourceClaim]),
    ("volume_binding", WriteVerb::Update, &[Kind::PersistentVolume, Kind::PersistentVolumeClaim]),
];

fn rule(group: &str, resource: &str, verb: &str) -> String {
    format!("{{apiGroups: [{group:?}], resources: [{resource:?}], verbs: [{verb:?}]}}")
}

/// Returns what the ClusterRoles of these files allow for objects of any name.
fn granted(files: &[&str]) -> BTreeSet<String> {
    let deploy = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../deploy");
    let read =
        |file: &&str| serde_saphyr::from_multiple(&std::fs::read_to_string(deploy.join(file)).unwrap());
    let objects: Vec<Value> = files.iter().flat_map(|file| read(file).unwrap()).collect();
    let roles = objects.iter().filter(|object| object["kind"] == "ClusterRole");

    let mut all = BTreeSet::new();
    for entry in
        roles.flat_map(|role| role["rules"].as_array().unwrap()).filter(|it| it["resourceNames"].is_null())
    {
        let texts = |field: &str| entry[field].as_array().unwrap().iter().map(|text| text.as_str().unwrap());
        for group in texts("apiGroups") {
            for resource in texts("resources") {
                all.extend(texts("verbs").map(|verb| rule(group, resource, verb)));
            }
        }
    }
    all
}

/// Returns an effect of the kind that is declared after that of `effect`, so that a new kind cannot be left out.
fn next_effect(effect: Option<&EffectKind>) -> Option<EffectKind> {
    let pod = NamespacedName::new("shop", "web");
    let uid = "1".into();
    Some(match effect {
        None => EffectKind::Bind { pod, uid, node: "n".into() },
        Some(EffectKind::Bind { .. }) => {
            let condition = Some(PodCondition::default());
            EffectKind::PatchPodStatus {
                pod,
                uid,
                condition,
                nominated_node_name: None,
                base: Arc::default(),
            }
        }
        Some(EffectKind::PatchPodStatus { .. }) => EffectKind::PatchPodGroupStatus {
            pod_group: pod,
            condition: Condition::default(),
            base: Arc::default(),
        },
        Some(EffectKind::PatchPodGroupStatus { .. }) => EffectKind::DeletePod { pod, uid },
        Some(EffectKind::DeletePod { .. }) => EffectKind::Event(ObjectEvent {
            at: Time::ZERO,
            type_: "Warning",
            reason: "FailedScheduling",
            action: "Scheduling",
            regarding: pod,
            related: None,
            note: String::new(),
        }),
        // The writes of plugins have their own table, and an extender is not the API server.
        Some(EffectKind::Event(_) | EffectKind::Write(_) | EffectKind::CallExtender(_)) => return None,
    })
}

#[tokio::test]
async fn the_roles_for_operating_allow_exactly_the_requests_of_the_writer() {
    let object = || json!({"metadata": {"namespace": "shop", "name": "web"}});
    let sent = Arc::new(Mutex::new(BTreeSet::new()));
    let log = Arc::clone(&sent);
    let server = tower::service_fn(move |request: Request<Body>| {
        let method = String::leak(request.method().to_string());
        let request =
            ApiRequest { method, path: request.uri().path().into(), content_type: "", body: Value::Null };
        log.lock().unwrap().insert(requests::rule(&request));
        std::future::ready(Ok::<_, Infallible>(Response::new(Body::from(object().to_string().into_bytes()))))
    });
    let writer = Writer::new(kube::Client::new(server, "default"), 0.0, 1, "host");

    let mut effects: Vec<_> = std::iter::successors(next_effect(None), |it| next_effect(Some(it))).collect();
    for (_, verb, kinds) in PLUGIN_WRITES {
        let objects = kinds.iter().map(|kind| Object::from_json(*kind, &object()).unwrap());
        effects.extend(objects.map(|object| EffectKind::Write(ApiWrite { verb, object })));
    }
    // An Event that is repeated is patched.
    for kind in [effects.clone(), effects].concat() {
        let effect = Effect { id: EffectId(1), kind };
        writer.execute(&WriteGate::open().pass(), effect, EffectContext::default(), Time::ZERO).await;
    }

    // The API server asks for the same verb on this subresource when a claim's allocation or consumers change.
    let mut needed = sent.lock().unwrap().clone();
    let for_claims =
        needed.iter().map(|rule| rule.replace("resourceclaims/status", "resourceclaims/binding"));
    needed.extend(for_claims.collect::<Vec<_>>());
    needed.extend(["list", "watch"].map(|verb| rule("scheduling.k8s.io", "podgroups", verb)));
    assert_eq!(granted(&["operate.yaml", "groups.yaml"]), needed);
}

#[test]
fn the_table_has_every_verb_that_a_plugin_names() {
    fn verbs_in(path: &Path) -> Vec<String> {
        if path.is_dir() {
            return path.read_dir().unwrap().flat_map(|entry| verbs_in(&entry.unwrap().path())).collect();
        }
        let text = std::fs::read_to_string(path).unwrap();
        let uses = text.split("WriteVerb::").skip(1);
        uses.map(|rest| rest.chars().take_while(char::is_ascii_alphabetic).collect()).collect()
    }

    let mut named = BTreeSet::new();
    for plugin in
        Path::new(env!("CARGO_MANIFEST_DIR")).join("../scheduler/plugins").read_dir().unwrap().flatten()
    {
        let name = plugin.file_name().into_string().unwrap();
        named.extend(verbs_in(&plugin.path()).into_iter().map(|verb| (name.clone(), verb)));
    }
    assert_eq!(named, PLUGIN_WRITES.map(|(plugin, verb, _)| (plugin.to_owned(), format!("{verb:?}"))).into());
}

#[test]
fn the_roles_for_reading_allow_every_list_and_watch() {
    let for_sessions = granted(&["base/observe.yaml", "groups.yaml"]);
    for kind in Kind::ALL.iter().filter(|kind| kind.is_watched()) {
        for verb in ["list", "watch"] {
            let needed = rule(api_group(kind.api_version()), kind.resource(), verb);
            assert!(for_sessions.contains(&needed), "{needed}");
        }
    }

    let for_analyses = granted(&["dump.yaml"]);
    for resource in built_in_resources() {
        for verb in ["list", "watch"] {
            let needed = rule(api_group(&resource.api_version), &resource.resource, verb);
            assert!(for_analyses.contains(&needed), "{needed}");
        }
    }
}
