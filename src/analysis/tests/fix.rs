//! Tests of the commands, consequences and order of fixes. Each fix is also applied to a fresh copy of the cluster.

use schedscope_analysis::cluster::ClusterState;
use schedscope_analysis::fix::{
    Advice, Change, Consequence, Fix, FixFailure, FixQuery, FixReport, FixStep, Risk,
};
use schedscope_analysis::rollout::{roll_out, working_copy};
use schedscope_analysis::{Analysis, AnalysisError, StopReason};
use schedscope_api::NamespacedName;
use schedscope_api::manifest::{Source, load};
use schedscope_api::shell::ConnectionFlags;
use schedscope_sandbox::Sandbox;
use schedscope_sandbox::controllers::{ClusterInput, Controllers};
use schedscope_sandbox::edit::Edit;
use schedscope_sandbox::job::JobHandle;
use schedscope_sandbox::testkit::sandboxes::{node, pod, sandbox};

use crate::support::key;

const TYPO: &str = "nodeSelector: {pool: memroy}";
const CORRECTED: &str = r#"{"nodeSelector":{"pool":"memory"}}"#;
const TAINT: &str = "taints: [{key: dedicated, value: memory, effect: NoSchedule}]";
const TOLERATION: &str = r#"{"key":"dedicated","operator":"Equal","value":"memory","effect":"NoSchedule"}"#;

/// Loads a manifest as the command line does.
pub fn loaded(manifest: &str) -> Sandbox {
    let loaded = load(&[Source { name: "dump".to_owned(), text: manifest.to_owned() }]).unwrap();
    assert_eq!(loaded.controller_object_errors.total, 0, "{}", loaded.controller_object_errors);
    let input = ClusterInput::new(&loaded.objects, loaded.controller_objects, loaded.inventory.is_snapshot);
    sandbox(manifest).with_inventory(loaded.inventory).with_controllers(Controllers::new(1).with_input(input))
}

/// Returns the report for the last pod without a node, after checking that each fix schedules its workload.
fn report(manifest: &str) -> FixReport {
    let base = loaded(manifest);
    let pod = base.api().objects().pods.values().filter(|pod| !pod.is_assigned()).map(|pod| pod.key()).max();
    let report = FixQuery::new(pod.unwrap()).run(&base, &JobHandle::default()).unwrap();
    for fix in &report.fixes {
        let mut copy = working_copy(&base);
        copy.edit(&fix.edit()).unwrap();
        roll_out(&base, &mut copy, &JobHandle::default()).unwrap();
        for pod in copy.api().objects().pods.values().filter(|pod| !pod.is_assigned()) {
            assert_ne!(ClusterState::of(&copy).workload_of(pod), report.workload, "{}", fix.title());
        }
    }
    report
}

#[track_caller]
fn first_fix(manifest: &str) -> Fix {
    let report = report(manifest);
    report.fixes.first().unwrap_or_else(|| panic!("{:#?}", report.rejected)).clone()
}

fn commands(fix: &Fix) -> Vec<String> {
    fix.commands(&ConnectionFlags::default()).unwrap()
}

fn consequences(fix: &Fix) -> Vec<&'static str> {
    fix.consequences.iter().map(Consequence::code).collect()
}

fn kinds(report: &FixReport) -> Vec<Vec<&'static str>> {
    report.fixes.iter().map(|fix| fix.changes.iter().map(Change::code).collect()).collect()
}

/// Returns a node with 4 CPUs in the pool `memory`.
fn pool_node(spec: &str) -> String {
    node("n1", "4")
        .replace("labels: {", "labels: {pool: memory, ")
        .replace("status:", &format!("spec: {{{spec}}}\nstatus:"))
}

fn template(spec: &str) -> String {
    format!(
        "template: {{metadata: {{labels: {{app: web}}}}, spec: {{containers: [{{name: c, image: i}}], {spec}}}}}"
    )
}

/// Returns the workload `web`, which gets its pods when it is loaded.
fn workload(kind: &str, fields: &str, spec: &str) -> String {
    format!(
        "apiVersion: apps/v1\nkind: {kind}\nmetadata: {{name: web}}\n\
         spec: {{selector: {{matchLabels: {{app: web}}}}, {}, {fields}}}\n---\n",
        template(spec)
    )
}

fn owned_by(api_version: &str, kind: &str, name: &str) -> String {
    format!(
        ", ownerReferences: [{{apiVersion: {api_version}, kind: {kind}, name: {name}, uid: u-{name}, controller: true}}]"
    )
}

fn owned_pod(name: &str, kind: &str, cpu: &str, spec: &str) -> String {
    let app = name.split('-').next().unwrap();
    pod(name, cpu, &format!(", labels: {{app: {app}}}{}", owned_by("apps/v1", kind, app)), spec)
}

fn template_patch(kind: &str, fields: &str) -> String {
    format!(r#"kubectl patch {kind} web -n default -p '{{"spec":{{"template":{{"spec":{fields}}}}}}}'"#)
}

/// Returns the command that fails unless a pod or a claim is Pending.
fn is_pending(kind: &str, name: &str) -> String {
    format!("kubectl wait {kind} {name} -n default --for='jsonpath={{.status.phase}}=Pending' --timeout=0")
}

/// Returns the commands that save an object, check its replacement with the server, and only then replace it.
fn recreation(kind: &str, name: &str, patch: &str) -> String {
    let file = format!("{kind}_default_{name}");
    let check = format!("kubectl create --dry-run=server -f {file}.new.yaml");
    [
        format!("(umask 077; kubectl get {kind} {name} -n default -o json >> {file}.saved.json)"),
        format!(
            "(umask 077; kubectl patch {kind} {name} -n default -p '{patch}' --dry-run=client -o yaml > {file}.new.yaml)"
        ),
        format!("case $({check} 2>&1) in *'(AlreadyExists)'*) ;; *) {check} ;; esac"),
        format!("kubectl replace --force -f {file}.new.yaml"),
    ]
    .join(" && ")
}

#[test]
fn a_deployment_is_patched_and_the_snippet_has_the_same_fields() {
    let fix = first_fix(&(pool_node("") + &workload("Deployment", "replicas: 2", TYPO)));
    assert_eq!(fix.title(), "Correct the node selector: pool=memroy -> pool=memory");
    assert_eq!((fix.risk, fix.result.to_string().as_str()), (Risk::Low, "All 2 pods of deploy/web run."));
    assert_eq!(commands(&fix), [template_patch("deployment", CORRECTED)]);
    assert_eq!(
        fix.snippets[0].to_string(),
        "spec:\n  template:\n    spec:\n      nodeSelector:\n        pool: memory\n"
    );
}

#[test]
fn the_pending_pod_of_a_stateful_set_is_deleted_and_all_replicas_run() {
    let fix = first_fix(&(pool_node("") + &workload("StatefulSet", "replicas: 3", TYPO)));
    assert_eq!(
        commands(&fix),
        [&template_patch("statefulset", CORRECTED), "kubectl delete pod web-0 -n default"]
    );
    assert_eq!(fix.result.to_string(), "web-0 is scheduled on n1, and all 3 pods of sts/web run.");
}

#[test]
fn a_stateful_set_that_is_already_corrected_only_needs_its_pod_deleted() {
    let mut cluster = working_copy(&loaded(&(pool_node("") + &workload("StatefulSet", "replicas: 1", TYPO))));
    let text = workload("StatefulSet", "replicas: 1", "nodeSelector: {pool: memory}");
    cluster.edit(&Edit::Apply { source: "test".to_owned(), text }).unwrap();
    let report = FixQuery::new(key("web-0")).run(&cluster, &JobHandle::default()).unwrap();
    assert_eq!(commands(&report.fixes[0]), ["kubectl delete pod web-0 -n default"]);
}

#[test]
fn a_partition_above_the_pending_pod_is_lowered() {
    let fields = "replicas: 2, updateStrategy: {rollingUpdate: {partition: 2}}";
    let fix = first_fix(&(pool_node("") + &workload("StatefulSet", fields, TYPO)));
    let lower = r#"kubectl patch statefulset web -n default -p '{"spec":{"updateStrategy":{"rollingUpdate":{"partition":0}}}}'"#;
    assert_eq!((commands(&fix)[1].as_str(), fix.risk), (lower, Risk::Medium));
}

#[test]
fn a_paused_deployment_is_resumed() {
    let metadata = format!(
        ", labels: {{app: web, pod-template-hash: 5f6d7}}{}",
        owned_by("apps/v1", "ReplicaSet", "web-5f6d7")
    );
    let stuck = pod("web-5f6d7-aaaaa", "1", &metadata, &format!(", {TYPO}"));
    let fix = first_fix(&(pool_node("") + &workload("Deployment", "paused: true", TYPO) + &stuck));
    assert_eq!(
        commands(&fix),
        [&template_patch("deployment", CORRECTED), "kubectl rollout resume deployment web -n default"]
    );
    assert_eq!(consequences(&fix), ["resumes"]);
}

#[test]
fn a_toleration_is_added_to_those_of_the_template_without_those_of_admission() {
    let spec = ", nodeSelector: {pool: memory}, tolerations: [{key: own, operator: Exists}, \
                {key: node.kubernetes.io/not-ready, operator: Exists, effect: NoExecute, tolerationSeconds: 300}]";
    let fix = first_fix(&(pool_node(TAINT) + &owned_pod("web-0", "StatefulSet", "1", spec)));
    let tolerations = format!(r#"{{"tolerations":[{{"key":"own","operator":"Exists"}},{TOLERATION}]}}"#);
    assert_eq!(commands(&fix)[0], template_patch("statefulset", &tolerations));
    assert_eq!(consequences(&fix), ["inferred-template"]);
}

#[test]
fn a_bare_pod_gets_a_toleration_in_place_and_is_recreated_for_anything_else() {
    let fix = first_fix(&(pool_node(TAINT) + &pod("web", "1", "", ", nodeSelector: {pool: memory}")));
    assert!(
        commands(&fix)[0].starts_with(r#"kubectl patch pod web -n default -p '{"spec":{"tolerations":["#)
    );
    assert_eq!(consequences(&fix), [""; 0]);
    let fix = first_fix(&(pool_node("") + &pod("web", "1", "", &format!(", {TYPO}"))));
    let patch = format!(r#"{{"spec":{CORRECTED}}}"#);
    let expected = format!("{} && {}", is_pending("pod", "web"), recreation("pod", "web", &patch));
    assert!(fix.consequences[0].to_string().ends_with(
        "Saves a copy in ./pod_default_web.saved.json first. It can contain secrets, so only you can read it."
    ));
    assert_eq!((commands(&fix), consequences(&fix)), (vec![expected], vec!["recreates"]));
}

#[test]
fn a_cron_job_is_patched_and_its_stuck_job_is_recreated_without_the_generated_selector() {
    let job = format!(
        "apiVersion: batch/v1\nkind: Job\nmetadata: {{name: web-1, uid: u-web-1{}}}\nspec: {{{}}}\n---\n",
        owned_by("batch/v1", "CronJob", "web"),
        template(&format!("restartPolicy: Never, {TYPO}"))
    );
    let metadata = format!(", labels: {{app: web}}{}", owned_by("batch/v1", "Job", "web-1"));
    let fix = first_fix(&(pool_node("") + &job + &pod("web-1-aaaaa", "1", &metadata, &format!(", {TYPO}"))));
    let labels = r#""metadata":{"labels":{"batch.kubernetes.io/controller-uid":null,"controller-uid":null}}"#;
    let job_patch =
        format!(r#"{{"spec":{{"template":{{"spec":{CORRECTED},{labels}}},"selector":null}},{labels}}}"#);
    let cron_job_patch = format!(
        r#"kubectl patch cronjob web -n default -p '{{"spec":{{"jobTemplate":{{"spec":{{"template":{{"spec":{CORRECTED}}}}}}}}}}}'"#
    );
    assert_eq!(commands(&fix), [format!("{cron_job_patch} && {}", recreation("job", "web-1", &job_patch))]);
}

#[test]
fn an_argo_rollout_gets_a_merge_patch() {
    let rollout = workload("Rollout", "replicas: 1", TYPO).replace("apps/v1", "argoproj.io/v1alpha1");
    let expected = template_patch("rollout", CORRECTED).replace(" -p ", " --type=merge -p ");
    assert_eq!(commands(&first_fix(&(pool_node("") + &rollout))), [expected]);
}

#[test]
fn an_owner_of_unknown_schema_gets_a_description_and_no_command() {
    let manifest = include_str!("../../../tests/data/advice/fix-custom-owner-patch/cluster.yaml");
    let fix = first_fix(manifest);
    assert!(
        matches!(&fix.steps[..], [FixStep::EditManually { object, .. }] if object.to_string() == "cluster/pg")
    );
    assert_eq!(consequences(&fix), ["unknown-owner"]);
    assert_eq!(fix.changes.iter().map(Change::code).collect::<Vec<_>>(), ["add-toleration", "set-request"]);
}

#[test]
fn the_replica_set_of_an_argo_rollout_is_never_patched() {
    let fix = first_fix(include_str!("../../../tests/data/advice/fix-custom-owner-patch/rollout.yaml"));
    assert!(
        matches!(&fix.steps[..], [FixStep::EditManually { object, .. }] if object.to_string() == "rollout/web")
    );
}

#[test]
fn a_toleration_goes_to_the_deployment_and_not_to_one_pod() {
    let fix = first_fix(include_str!("../../../tests/data/advice/fix-toleration-only-on-pod/cluster.yaml"));
    let tolerations = format!(r#"{{"tolerations":[{}]}}"#, TOLERATION.replace("memory", "batch"));
    assert_eq!(commands(&fix), [template_patch("deployment", &tolerations).replace("default", "shop")]);
}

#[test]
fn no_pod_is_removed_past_its_budget_or_without_a_controller() {
    for manifest in [
        include_str!("../../../tests/data/advice/fix-deletes-past-budget/cluster.yaml"),
        include_str!("../../../tests/data/advice/fix-deletes-past-budget/bare.yaml"),
    ] {
        assert_eq!(kinds(&report(manifest)), [["add-nodes"], ["set-request"]]);
    }
}

#[test]
fn no_replica_is_evicted_for_its_sibling() {
    let report = report(include_str!("../../../tests/data/advice/fix-evicts-sibling/cluster.yaml"));
    assert_eq!(report.fixes[0].title(), "Add 1 node like n1");
    assert!(!kinds(&report).concat().contains(&"evict"));
}

#[test]
fn a_new_node_finishes_the_rollout_of_an_inferred_deployment() {
    let report = report(include_str!("../../../tests/data/advice/rollout-deadlock-not-seen/cluster.yaml"));
    assert_eq!(kinds(&report), [["no-surge"], ["add-nodes"]]);
}

#[test]
fn a_second_cause_is_fixed_in_the_same_patch() {
    let fix = first_fix(&(pool_node(TAINT) + &workload("Deployment", "replicas: 1", TYPO)));
    let fields = format!(r#"{{"nodeSelector":{{"pool":"memory"}},"tolerations":[{TOLERATION}]}}"#);
    assert_eq!(commands(&fix), [template_patch("deployment", &fields)]);
}

#[test]
fn a_manager_is_named() {
    let labeled = "metadata: {name: web, labels: {app.kubernetes.io/managed-by: Helm}}";
    let manifest = workload("Deployment", "replicas: 1", TYPO).replace("metadata: {name: web}", labeled);
    assert_eq!(
        first_fix(&(pool_node("") + &manifest)).consequences[0].to_string(),
        "Managed by Helm, which may revert the change: also make it in the chart's values."
    );
}

/// Returns a full node, and a DaemonSet pod for it.
fn daemon_on_full_node() -> String {
    let pin = ", affinity: {nodeAffinity: {requiredDuringSchedulingIgnoredDuringExecution: {nodeSelectorTerms: \
               [{matchFields: [{key: metadata.name, operator: In, values: [n1]}]}]}}}";
    node("n1", "4")
        + &owned_pod("db-0", "StatefulSet", "4", ", nodeName: n1")
        + &owned_pod("web-a", "DaemonSet", "1", pin)
}

#[test]
fn a_priority_class_that_takes_down_a_workload_is_only_advice() {
    for (kind, name) in [("StatefulSet", "sts/db"), ("ReplicaSet", "rs/db")] {
        let report = report(&daemon_on_full_node().replace("StatefulSet", kind));
        assert!(!kinds(&report).concat().contains(&"set-priority-class"));
        let expected = format!(
            "A priority class would schedule the pod, but take down a pod of {name} in default, which no other \
             node can run. Make room for that pod first."
        );
        assert_eq!(report.advice.last().unwrap().to_string(), expected);
    }
}

#[test]
fn the_strategy_recreate_releases_the_volume_of_the_old_pod() {
    let base = loaded(include_str!("../../../tests/data/advice/multi-attach-unmentioned/cluster.yaml"));
    let pod = NamespacedName::new("shop", "blog-7c9b4d6f8-bbbbb");
    let report = FixQuery::new(pod).run(&base, &JobHandle::default()).unwrap();
    assert_eq!(kinds(&report), [["recreate-strategy"]], "{:?}", report.rejected);
    assert!(matches!(report.fixes[0].consequences[0], Consequence::Downtime { n_pods: 1, .. }), "{report:?}");
}

#[test]
fn a_node_for_the_selected_pool_comes_before_the_nodes_of_another_pool() {
    let report = report(&(pool_node("") + &workload("Deployment", "", "nodeSelector: {pool: customer}")));
    assert_eq!(kinds(&report), [["add-nodes"], ["remove-node-selector"]]);
    assert_eq!(report.fixes[0].title(), "Add 1 node like n1 with pool=customer");
    let removal = &report.fixes[1];
    assert_eq!(removal.risk, Risk::High);
    assert_eq!(removal.consequences, [Consequence::RunsElsewhere(vec!["n1".into()])]);
    assert!(removal.snippets[0].to_string().ends_with(": null  # remove this field\n"));
}

#[test]
fn the_strategy_of_a_blocked_rollout_comes_first_despite_downtime() {
    let report = report(include_str!("../../../tests/data/advice/rollout-deadlock-not-seen/hostport.yaml"));
    assert_eq!(kinds(&report), [["no-surge"], ["add-nodes"]]);
    assert!(matches!(report.fixes[0].consequences[0], Consequence::Downtime { n_pods: 1, .. }), "{report:?}");
}

#[test]
fn a_weaker_guarantee_is_a_stated_consequence() {
    let rule = "affinity: {podAntiAffinity: {requiredDuringSchedulingIgnoredDuringExecution: \
                [{labelSelector: {matchLabels: {app: web}}, topologyKey: kubernetes.io/hostname}]}}";
    let report = report(&(node("n1", "4") + &node("n2", "4") + &workload("Deployment", "replicas: 3", rule)));
    assert_eq!(consequences(&report.fixes[2]), ["fewer-replicas"]);
    assert_eq!(consequences(&report.fixes[1]), ["shares-domain", "more-unavailable", "restarts"]);
}

#[test]
fn the_memory_of_a_larger_node_is_rounded_up() {
    let advice =
        Advice::LargerNode { resource: "memory".into(), requested: 65_664 << 20, daemon_overhead: 128 << 20 };
    assert!(
        advice.to_string().contains("at least 65Gi allocatable memory (64.13Gi for the pod, 0.13Gi for"),
        "{advice}"
    );
}

#[test]
fn a_fix_that_works_only_if_a_tie_is_broken_one_way_is_never_certain() {
    let together = "affinity: {podAffinity: {requiredDuringSchedulingIgnoredDuringExecution: \
                    [{labelSelector: {matchLabels: {app: web}}, topologyKey: kubernetes.io/hostname}]}}";
    let deployment = workload("Deployment", "replicas: 2", &format!("{TYPO}, {together}"));
    let mut corrections = Vec::new();
    // The nodes have equal scores, and the second pod has to join the first.
    for (first, second) in [("'1'", "'110'"), ("'110'", "'1'")] {
        let nodes = pool_node("").replace("'110'", first)
            + &pool_node("").replace("n1", "n2").replace("'110'", second);
        let base = loaded(&(nodes + &deployment));
        let pod = base.api().objects().pods.values().map(|pod| pod.key()).max().unwrap();
        let report = FixQuery::new(pod).run(&base, &JobHandle::default()).unwrap();
        let is_correction = |fix: &Fix| fix.changes.iter().map(Change::code).eq(["correct-node-selector"]);
        corrections.extend(report.fixes.into_iter().filter(is_correction));
    }
    assert_eq!(corrections.iter().map(consequences).collect::<Vec<_>>(), [["depends-on-chance"]]);
}

#[test]
fn preemption_past_a_budget_is_not_a_fix() {
    let budget = "apiVersion: policy/v1\nkind: PodDisruptionBudget\nmetadata: {name: db}\n\
                  spec: {minAvailable: 1, selector: {matchLabels: {app: db}}}\n\
                  status: {disruptionsAllowed: 0, currentHealthy: 1, desiredHealthy: 1, expectedPods: 1}\n---\n";
    let report = report(&(daemon_on_full_node() + budget));
    assert!(!kinds(&report).concat().contains(&"set-priority-class"));
    assert!(
        report.rejected.iter().any(|it| it.failure == FixFailure::Budget(key("db"))),
        "{:#?}",
        report.rejected
    );
}

#[test]
fn a_wrong_storage_class_is_corrected_in_the_claim_and_its_template() {
    let class = "apiVersion: storage.k8s.io/v1\nkind: StorageClass\nmetadata: {name: standard}\n\
                 provisioner: disk.example.com\nvolumeBindingMode: WaitForFirstConsumer\n---\n";
    let claims = "replicas: 2, volumeClaimTemplates: [{metadata: {name: data}, spec: {storageClassName: standrad, \
                  accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}}]";
    let fix = first_fix(&(pool_node("") + class + &workload("StatefulSet", claims, "")));
    let commands = commands(&fix);
    assert_eq!(commands.len(), 1, "the deletions must depend on the recreation: {commands:?}");
    let chain: Vec<&str> = commands[0].split(" && ").collect();
    assert!(chain[0].ends_with("-o json >> statefulset_default_web.saved.json)"), "{chain:?}");
    assert_eq!(
        chain[3..],
        [
            "kubectl replace --force --cascade=orphan -f statefulset_default_web.new.yaml",
            is_pending("persistentvolumeclaim", "data-web-0").as_str(),
            "(umask 077; kubectl get persistentvolumeclaim data-web-0 -n default -o json \
             >> persistentvolumeclaim_default_data-web-0.saved.json)",
            "kubectl delete persistentvolumeclaim data-web-0 -n default",
            "kubectl delete pod web-0 -n default",
        ]
    );
    assert_eq!(fix.result.n_pods, 2);
}

#[test]
fn a_pod_that_fits_needs_no_fix() {
    let report = report(&(node("n1", "4") + &pod("web", "1", "", "")));
    assert_eq!((report.cause(), report.fixes.len()), (None, 0));
}

#[test]
fn an_unknown_pod_is_an_error() {
    let result = FixQuery::new(key("lost")).run(&loaded(&node("n1", "4")), &JobHandle::default());
    assert!(matches!(result, Err(AnalysisError::PodNotFound(pod)) if pod == key("lost")));
}

#[test]
fn a_canceled_search_keeps_the_fixes_that_it_has_verified() {
    let base =
        loaded(&(node("n1", "4") + &pod("other", "2", "", ", nodeName: n1") + &pod("web", "2500m", "", "")));
    let run = |n_checks: usize| {
        let n_calls = std::sync::atomic::AtomicUsize::new(0);
        let job = JobHandle::cancel_when(move |_| {
            n_calls.fetch_add(1, std::sync::atomic::Ordering::Relaxed) >= n_checks
        });
        FixQuery::new(key("web")).run(&base, &job).ok()
    };
    let partial = (0..100).filter_map(run).find(|report| !report.fixes.is_empty()).unwrap();
    assert_eq!(
        (kinds(&partial), partial.stopped_early),
        (vec![vec!["add-nodes"]], Some(StopReason::Canceled))
    );
}

#[test]
fn a_fix_is_applied_atomically() {
    let mut cluster = loaded(&node("n1", "4"));
    let edits = vec![Edit::Cordon("n1".into()), Edit::Cordon("lost".into())];
    assert!(cluster.edit(&Edit::Batch { description: "both".to_owned(), edits }).is_err());
    assert!(!cluster.api().objects().node(&"n1".into()).unwrap().spec.unschedulable);
}

#[test]
fn replicas_that_a_quota_rejects_are_the_cause_although_the_existing_pods_run() {
    let quota = "apiVersion: v1\nkind: ResourceQuota\nmetadata: {name: q}\nspec: {hard: {pods: '2'}}\n---\n";
    let base = loaded(&[&node("n1", "4"), quota, &workload("Deployment", "replicas: 3", "")].concat());
    let pod = base.api().objects().pods.values().next().unwrap().key();
    let report = FixQuery::new(pod).run(&base, &JobHandle::default()).unwrap();
    assert_eq!(report.cause().map(|cause| cause.code()), Some("quota"));
    assert!(report.fixes.is_empty(), "{:?}", kinds(&report));
}

#[test]
fn a_new_node_is_a_fix_also_if_the_scheduler_does_not_requeue_the_pod_for_it() {
    let excludes = ", nodeName: n1, affinity: {podAntiAffinity: {requiredDuringSchedulingIgnoredDuringExecution: \
                    [{topologyKey: kubernetes.io/hostname, labelSelector: {matchLabels: {app: web}}}]}}";
    let base = loaded(
        &[node("n1", "4"), pod("db", "1", "", excludes), pod("web", "1", ", labels: {app: web}", "")]
            .concat(),
    );
    let report = FixQuery::new(key("web")).run(&base, &JobHandle::default()).unwrap();
    assert_eq!(kinds(&report), [["add-nodes"]], "{:?}", report.rejected);
}

#[test]
fn the_fix_for_a_misspelled_scheduler_name_is_conclusive() {
    let report = report(&(node("n1", "4") + &workload("Deployment", "", "schedulerName: default-schedular")));
    assert_eq!((report.fixes.len(), report.needs_fix()), (1, Some(true)));
}

#[test]
fn no_command_deletes_a_pod_that_is_pending_only_in_the_simulation() {
    // `urgent` preempts web-0, whose replacement has the same name and is then Pending.
    let running = owned_pod("web-0", "StatefulSet", "1500m", ", nodeName: n1");
    let urgent = pod("urgent", "3", "", ", priority: 100");
    let base =
        loaded(&[node("n1", "4"), running, urgent, owned_pod("web-1", "StatefulSet", "1500m", "")].concat());
    let report =
        FixQuery { max_fixes: 10, ..FixQuery::new(key("web-1")) }.run(&base, &JobHandle::default()).unwrap();
    let commands: Vec<String> = report.fixes.iter().flat_map(commands).collect();
    assert!(!report.fixes.is_empty());
    assert!(!commands.iter().any(|it| it.contains("delete pod web-0")), "{commands:?}");
}

#[test]
fn of_several_dedicated_pools_the_one_that_a_replica_tolerates_is_meant() {
    let other = pool_node(TAINT).replace("n1", "n0").replace("value: memory", "value: batch");
    let running =
        owned_pod("web-a", "ReplicaSet", "1", &format!(", nodeName: n1, tolerations: [{TOLERATION}]"));
    let set = workload("ReplicaSet", "replicas: 2", "").replace("name: web}", "name: web, uid: u-web}");
    let fix = first_fix(
        &(other + &pool_node(TAINT) + &set + &running + &owned_pod("web-b", "ReplicaSet", "1", "")),
    );
    assert_eq!(
        (fix.title().as_str(), fix.risk),
        ("Tolerate the taint dedicated=memory:NoSchedule", Risk::Low)
    );
}
