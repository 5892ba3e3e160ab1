//! Compares the sandbox's Pod Security admission with that of a real API server, for each level and version.

use std::collections::BTreeSet;

use schedscope_api::dump::{Additions, retain_allowed_fields};
use schedscope_api::{Rng, Time};
use schedscope_sandbox::store::SandboxApi;
use serde_json::{Value, json};

use super::admission::{decode, post};
use super::harness::{ControlPlane, Options};

const VERSIONS: &str = "latest v1.7 v1.18 v1.21 v1.22 v1.24 v1.26 v1.28 v1.30 v1.31 v1.33 v1.34 v1.99";

/// Changes to a pod that meets the restricted level, one per line. `P` stands for the pod's security context, `C` for
/// that of its container and `I` for that of its init container.
const CHANGES: &str = "
spec.hostNetwork = true
spec.hostPID = true
spec.hostIPC = true
spec.hostUsers = false; P.runAsNonRoot = null; C.runAsUser = 0
spec.hostUsers = false; C.procMount = Unmasked
spec.os.name = windows; P.seccompProfile = null; C = {}; I = {}
spec.hostNetwork = true; P.windowsOptions.hostProcess = true
spec.volumes = [{name: v, hostPath: {path: /x}}]
spec.volumes = [{name: v, nfs: {server: s, path: /x}}]
spec.volumes = [{name: a}, {name: b, csi: {driver: d}}, {name: c, secret: {secretName: s}}, {name: d, downwardAPI: {}}]
spec.volumes = [{name: a, image: {reference: i}}, {name: b, persistentVolumeClaim: {claimName: c}}]
spec.containers.0.ports = [{containerPort: 80, hostPort: 80}]
spec.containers.0.ports = [{containerPort: 80}]
spec.containers.0.livenessProbe.httpGet = {port: 80}
spec.containers.0.readinessProbe.httpGet = {port: 80, host: example.com}
spec.containers.0.startupProbe.tcpSocket = {port: 80, host: 127.0.0.1}
spec.containers.0.lifecycle.preStop.httpGet = {port: 80, host: example.com}
metadata.annotations = {container.apparmor.security.beta.kubernetes.io/c: unconfined}
P = {}; C = {}; I = {}
P.appArmorProfile.type = Unconfined
I.appArmorProfile.type = RuntimeDefault
P.runAsNonRoot = null; C.runAsNonRoot = true
P.runAsNonRoot = null; C.runAsNonRoot = true; I.runAsNonRoot = true
P.runAsNonRoot = false; C.runAsNonRoot = true; I.runAsNonRoot = true
I.runAsNonRoot = false
P.runAsUser = 0; C.runAsUser = 1
P.seccompProfile = null; C.seccompProfile.type = RuntimeDefault
P.seccompProfile = {type: Localhost, localhostProfile: p}
I.seccompProfile.type = Unconfined
P.seLinuxOptions = {type: container_kvm_t, level: s0}
P.seLinuxOptions.type = container_engine_t
C.seLinuxOptions.type = spc_t
C.seLinuxOptions.user = u
I.seLinuxOptions.role = r
P.sysctls = [{name: kernel.msgmax, value: '1'}]
P.sysctls = [{name: net.ipv4.tcp_syncookies, value: '1'}]
P.sysctls = [{name: net.ipv4.ip_local_reserved_ports, value: '1'}]
P.sysctls = [{name: net.ipv4.tcp_fin_timeout, value: '1'}]
P.sysctls = [{name: net.ipv4.tcp_rmem, value: '1'}]
C.privileged = true; C.allowPrivilegeEscalation = null
I.allowPrivilegeEscalation = true
C.capabilities.add = [NET_BIND_SERVICE]
C.capabilities.add = [CHOWN]
I.capabilities.add = [NET_RAW]
C.capabilities.drop = [all]
C.procMount = Default";

fn pod(namespace: &str, changes: &str) -> Value {
    let context = json!({"allowPrivilegeEscalation": false, "capabilities": {"drop": ["ALL"]}});
    let container = |name| json!([{"name": name, "image": "i", "securityContext": context}]);
    let mut pod = json!({
        "apiVersion": "v1", "kind": "Pod", "metadata": {"name": "p", "namespace": namespace},
        "spec": {
            "containers": container("c"), "initContainers": container("i"),
            "securityContext": {"runAsNonRoot": true, "seccompProfile": {"type": "RuntimeDefault"}},
        },
    });
    for (path, value) in changes.split("; ").filter_map(|change| change.split_once(" = ")) {
        let field = path.split('.').fold(&mut pod, |parent, key| match key {
            "P" => &mut parent["spec"]["securityContext"],
            "C" => &mut parent["spec"]["containers"][0]["securityContext"],
            "I" => &mut parent["spec"]["initContainers"][0]["securityContext"],
            "0" => &mut parent[0],
            key => &mut parent[key],
        });
        *field = serde_saphyr::from_str(value).unwrap();
    }
    pod
}

/// Removes what kube-apiserver says about each violation in parentheses.
fn without_details(message: &str) -> String {
    let parts = message.split(" (").map(|part| part.split_once(')').map_or(part, |(_, rest)| rest));
    parts.collect::<String>().replace("AppArmor profiles", "AppArmor profile")
}

#[test]
#[ignore = "needs a real control plane, built with Go"]
fn pods_violate_the_standards_as_for_the_api_server() {
    let cluster = ControlPlane::start(Options { flags: "--allow-privileged=true", ..Options::default() });
    let (changes, rng): (Vec<&str>, _) = (CHANGES.lines().collect(), &mut Rng::new(7));
    let (mut differences, mut messages) = (Vec::new(), BTreeSet::new());
    for (version, level) in VERSIONS.split(' ').flat_map(|it| [(it, "baseline"), (it, "restricted")]) {
        let name = format!("{level}-{}", version.replace('.', "-"));
        let labels = json!({"pod-security.kubernetes.io/enforce": level, "pod-security.kubernetes.io/enforce-version": version});
        let namespace =
            json!({"apiVersion": "v1", "kind": "Namespace", "metadata": {"name": name, "labels": labels}});
        let api = SandboxApi::new(vec![decode(&namespace)], Time::ZERO).unwrap();
        cluster.create("namespaces", namespace);
        let combined = (0..20).map(|_| [(); 4].map(|()| changes[rng.below(changes.len())]).join("; "));
        for change in changes.iter().map(ToString::to_string).chain(combined) {
            let pod = pod(&name, &change);
            let expected = post(&cluster, &pod, "?dryRun=All").err().map(|message| without_details(&message));
            let is_invalid = expected.as_ref().is_some_and(|message| message.contains("is invalid"));
            if is_invalid && !changes.contains(&change.as_str()) {
                continue;
            }
            // A dump has to keep all that the answer depends on.
            let dumped = retain_allowed_fields("v1", "Pod", pod, Additions::default());
            let actual = api.clone().create(decode(&dumped), Time::ZERO).err().map(|error| error.to_string());
            if actual != expected {
                differences.push(format!("{name}: {change}\n  expected {expected:?}\n  actual {actual:?}"));
            }
            messages.insert(expected);
        }
    }
    assert!(differences.is_empty(), "{} differences:\n{}", differences.len(), differences.join("\n"));
    assert!(messages.len() > 300 && messages.contains(&None), "only {} different answers", messages.len());
}
