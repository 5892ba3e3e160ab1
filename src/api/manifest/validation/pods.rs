//! The rules for pods and their templates, and for the nodes and classes that they select.

use super::cursor::Cursor;
use super::metadata::LABELS_AND_ANNOTATIONS;
use super::report::Report;
use super::resources;
use super::rule::Check::{self, ExactlyOne, Labels, OneOf, Range, Rules, Unique, With};
use super::rule::{DNS_LABEL, DNS_SUBDOMAIN, LABEL_KEY, LABEL_VALUE, NOT_NEGATIVE, POSITIVE, Rule, Table};
use super::rule::{always, check_unique, check_unique_keys, names, nullable, optional, required, whole};

pub(super) const PREEMPTION_POLICY: Rule =
    nullable("preemptionPolicy", &[OneOf(&["PreemptLowerPriority", "Never"])]);
const EFFECT: Check = OneOf(&["NoSchedule", "PreferNoSchedule", "NoExecute"]);
const INCLUSION_POLICY: Check = OneOf(&["Honor", "Ignore"]);
const PORT: Check = Range(1, 65_535, "must be between 1 and 65535, inclusive");
const RESTART_POLICY: Check = OneOf(&["Always", "OnFailure", "Never"]);
const USER: Rule =
    optional("runAsUser", &[Range(0, 2_147_483_647, "must be between 0 and 2147483647, inclusive")]);
const WEIGHT: Rule = always("weight", &[Range(1, 100, "must be in the range 1-100")]);
const NODE_STATUS: &[Rule] = &[
    optional("capacity", &[With(resources::amounts)]),
    optional("allocatable", &[With(resources::amounts)]),
];

pub(super) const RULES: Table = &[
    ("core.Pod", &[always("spec", &[With(unbound_while_gated)])]),
    ("core.PodTemplateSpec", &[optional("metadata", &[LABELS_AND_ANNOTATIONS]), always("spec", &[])]),
    (
        "core.PodSpec",
        &[
            required("containers", &[]),
            nullable(
                "activeDeadlineSeconds",
                &[Range(1, 2_147_483_647, "must be between 1 and 2147483647, inclusive")],
            ),
            optional("nodeName", &[DNS_SUBDOMAIN]),
            optional("nodeSelector", &[Labels]),
            optional("overhead", &[With(resources::compute)]),
            PREEMPTION_POLICY,
            optional("priorityClassName", &[DNS_SUBDOMAIN]),
            optional("resourceClaims", &[Unique("name")]),
            optional("restartPolicy", &[RESTART_POLICY]),
            nullable("runtimeClassName", &[DNS_SUBDOMAIN]),
            optional("schedulingGates", &[Unique("name")]),
            optional("topologySpreadConstraints", &[With(distinct_constraints)]),
            optional("volumes", &[Unique("name")]),
            whole(&[
                With(container_names),
                With(host_ports),
                With(pre_stop_sleep),
                With(resources::pod_level),
            ]),
        ],
    ),
    (
        "core.Container",
        &[
            required("name", &[DNS_LABEL]),
            required("image", &[]),
            nullable("command", &[With(list_of_words)]),
            nullable("args", &[With(list_of_words)]),
            optional("imagePullPolicy", &[OneOf(&["Always", "IfNotPresent", "Never"])]),
            nullable("restartPolicy", &[RESTART_POLICY]),
        ],
    ),
    (
        "core.ContainerPort",
        &[
            required("containerPort", &[PORT]),
            optional("hostPort", &[PORT]),
            optional("protocol", &[OneOf(&["SCTP", "TCP", "UDP"])]),
        ],
    ),
    ("core.ResourceRequirements", &[whole(&[With(resources::requirements)])]),
    ("core.ResourceClaim", &[optional("request", &[DNS_LABEL])]),
    (
        "core.PodResourceClaim",
        &[
            required("name", &[DNS_LABEL]),
            nullable("resourceClaimName", &[DNS_SUBDOMAIN]),
            nullable("resourceClaimTemplateName", &[DNS_SUBDOMAIN]),
            whole(&[ExactlyOne(&["resourceClaimName", "resourceClaimTemplateName"])]),
        ],
    ),
    ("core.EnvVar", &[nullable("value", &[With(quoted)])]),
    ("core.Probe", &[optional("initialDelaySeconds", &[NOT_NEGATIVE])]),
    ("core.PodOS", &[required("name", &[OneOf(&["linux", "windows"])])]),
    ("core.PodSecurityContext", &[USER]),
    ("core.SecurityContext", &[USER, nullable("procMount", &[OneOf(&["Default", "Unmasked"])])]),
    ("core.AppArmorProfile", &[required("type", &[OneOf(&["Localhost", "RuntimeDefault", "Unconfined"])])]),
    (
        "core.SeccompProfile",
        &[required("type", &[OneOf(&["Localhost", "OCI", "RuntimeDefault", "Unconfined"])])],
    ),
    (
        "core.PodSchedulingGate",
        &[whole(&[With(|gate, report| LABEL_KEY.apply_to_text(gate.get("name").text(), gate, report))])],
    ),
    ("core.PodSchedulingGroup", &[required("podGroupName", &[DNS_SUBDOMAIN])]),
    ("core.PreferredSchedulingTerm", &[WEIGHT]),
    ("core.WeightedPodAffinityTerm", &[WEIGHT, always("podAffinityTerm", &[])]),
    (
        "core.PodAffinityTerm",
        &[
            required("topologyKey", &[LABEL_KEY]),
            optional("namespaces", &[DNS_LABEL]),
            whole(&[With(label_keys)]),
        ],
    ),
    (
        "core.TopologySpreadConstraint",
        &[
            always("maxSkew", &[POSITIVE]),
            required("topologyKey", &[]),
            always("whenUnsatisfiable", &[OneOf(&["DoNotSchedule", "ScheduleAnyway"])]),
            nullable("minDomains", &[POSITIVE]),
            nullable("nodeAffinityPolicy", &[INCLUSION_POLICY]),
            nullable("nodeTaintsPolicy", &[INCLUSION_POLICY]),
            whole(&[With(min_domains), With(label_keys)]),
        ],
    ),
    (
        "core.Toleration",
        &[optional("key", &[LABEL_KEY]), optional("effect", &[EFFECT]), whole(&[With(toleration)])],
    ),
    ("core.Node", &[optional("status", &[Rules(NODE_STATUS)])]),
    ("core.NodeSpec", &[optional("taints", &[With(distinct_taints)])]),
    (
        "core.Taint",
        &[always("key", &[LABEL_KEY]), optional("value", &[LABEL_VALUE]), required("effect", &[EFFECT])],
    ),
    ("core.ServiceSpec", &[optional("selector", &[Labels])]),
    ("node.RuntimeClass", &[required("handler", &[DNS_LABEL])]),
    ("node.Overhead", &[optional("podFixed", &[With(resources::compute)])]),
    ("node.Scheduling", &[optional("nodeSelector", &[Labels])]),
];

/// The message omits the value, which may be secret.
fn quoted(value: Cursor<'_>, report: &mut Report) {
    if !value.is_text() {
        report.add(value, "Invalid value", "must be a string: write it in quotes");
    }
}

fn list_of_words(value: Cursor<'_>, report: &mut Report) {
    if !value.is_list() {
        report.add(value, "Invalid value", "must be a list of strings, such as [sleep, \"3600\"]");
    }
    value.items().filter(Cursor::exists).for_each(|word| quoted(word, report));
}

fn unbound_while_gated(spec: Cursor<'_>, report: &mut Report) {
    if spec.get("nodeName").is_set() && spec.get("schedulingGates").is_set() {
        report.forbidden(spec.get("nodeName"), "cannot be set until all schedulingGates have been cleared");
    }
}

/// Checks the names of the containers, and the names of claims and volumes that they use.
fn container_names(spec: Cursor<'_>, report: &mut Report) {
    let containers = || spec.get("containers").items().chain(spec.get("initContainers").items());
    check_unique(containers().map(|container| container.get("name")), report);

    let claims = names(spec.get("resourceClaims"));
    for claim in containers().flat_map(|container| container.at("resources.claims").items()) {
        if claims.binary_search(&claim.get("name").text()).is_err() {
            report.not_found(claim, claim.get("name").text(), &claims);
        }
    }

    let mut volumes = names(spec.get("volumes"));
    volumes
        .extend(spec.root().at("spec.volumeClaimTemplates").items().map(|it| it.at("metadata.name").text()));
    volumes.sort_unstable();
    for name in containers().flat_map(|it| it.get("volumeMounts").items()).map(|mount| mount.get("name")) {
        if volumes.binary_search(&name.text()).is_err() {
            report.not_found(name, name.text(), &volumes);
        }
    }
}

fn host_ports(spec: Cursor<'_>, report: &mut Report) {
    let ports = || {
        let all = spec.get("containers").items().flat_map(|container| container.get("ports").items());
        all.filter(|port| port.get("hostPort").is_set())
    };

    let addresses = ports().map(|port| {
        let protocol = if port.get("protocol").is_set() { port.get("protocol").text() } else { "TCP" };
        let number = port.get("hostPort");
        (number, format!("{protocol}/{}/{}", port.get("hostIP").text(), number.integer()))
    });
    check_unique_keys(addresses, report);

    if spec.get("hostNetwork").is_set() {
        for port in
            ports().filter(|port| port.get("hostPort").integer() != port.get("containerPort").integer())
        {
            report.invalid(port.get("hostPort"), "must match `containerPort` when `hostNetwork` is true");
        }
    }
}

fn pre_stop_sleep(spec: Cursor<'_>, report: &mut Report) {
    let grace = match spec.get("terminationGracePeriodSeconds").decode::<Option<i64>>().flatten() {
        None => 30,
        Some(..0) => 1,
        Some(seconds) => seconds,
    };

    for sleep in spec.get("containers").items().map(|container| container.at("lifecycle.preStop.sleep")) {
        if !(0..=grace).contains(&sleep.get("seconds").integer()) {
            report.invalid(
                sleep,
                format_args!("must be non-negative and less than terminationGracePeriodSeconds ({grace})"),
            );
        }
    }
}

fn label_keys(term: Cursor<'_>, report: &mut Report) {
    for keys in [term.get("matchLabelKeys"), term.get("mismatchLabelKeys")].into_iter().filter(Cursor::is_set)
    {
        LABEL_KEY.apply(keys, report);
        if !term.get("labelSelector").exists() {
            report.forbidden(keys, "must not be specified when labelSelector is not set");
        }
    }
}

fn min_domains(constraint: Cursor<'_>, report: &mut Report) {
    if constraint.get("minDomains").exists() && constraint.get("whenUnsatisfiable").text() == "ScheduleAnyway"
    {
        let detail = "can only use minDomains if whenUnsatisfiable=DoNotSchedule, not ScheduleAnyway";
        report.invalid(constraint.get("minDomains"), detail);
    }
}

fn distinct_constraints(list: Cursor<'_>, report: &mut Report) {
    let pair = |it: Cursor<'_>| {
        format!("{{{}, {}}}", it.get("topologyKey").text(), it.get("whenUnsatisfiable").text())
    };
    check_unique_keys(list.items().map(|it| (it, pair(it))), report);
}

fn distinct_taints(list: Cursor<'_>, report: &mut Report) {
    let pair = |it: Cursor<'_>| format!("{}:{}", it.get("key").text(), it.get("effect").text());
    check_unique_keys(list.items().map(|it| (it, pair(it))), report);
}

fn toleration(toleration: Cursor<'_>, report: &mut Report) {
    let [key, operator, value, effect] =
        ["key", "operator", "value", "effect"].map(|name| toleration.get(name));

    match operator.text() {
        "Exists" if value.is_set() => {
            report.invalid_value(operator, value.text(), "value must be empty when `operator` is 'Exists'");
        }
        "Exists" => {}
        "" | "Equal" | "Gt" | "Lt" if !key.is_set() => {
            let detail =
                "operator must be Exists when `key` is empty, which means \"match all values and all keys\"";
            report.invalid_value(operator, operator.text(), detail);
        }
        "" | "Equal" => LABEL_VALUE.apply_to_text(value.text(), operator, report),
        // These need a feature gate (KEP-5471), so the message omits them.
        "Gt" | "Lt" if value.text().parse::<i64>().is_ok() => {}
        other => report.unsupported(operator, other, &["Equal", "Exists"]),
    }

    if toleration.get("tolerationSeconds").exists() && effect.text() != "NoExecute" {
        report.invalid_value(
            effect,
            effect.text(),
            "effect must be 'NoExecute' when `tolerationSeconds` is set",
        );
    }
}
