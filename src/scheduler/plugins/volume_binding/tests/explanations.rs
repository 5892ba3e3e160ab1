//! Tests for the explanations of VolumeBinding.

use super::super::explain::ClaimOutcome;
use super::*;

/// Returns one line for each claim's outcome on a node, and for each volume and capacity considered.
fn explained(cluster: &Cluster, pod: &PodInfo, node: &str) -> Vec<String> {
    let node = cluster.fixture.snapshot.get(node).and_then(|info| info.node()).unwrap();
    let explained = explain_match(&cluster.pre_filter(pod).unwrap(), node).unwrap();
    let mut lines = Vec::new();
    for claim in explained {
        lines.push(format!("{} {}", claim.claim.name, claim.outcome));
        lines.extend(claim.tried.iter().map(|tried| match &tried.mismatch {
            Some(mismatch) => format!("  {} {mismatch}", tried.volume),
            None => format!("  {} is taken", tried.volume),
        }));
        lines.extend(claim.capacities.iter().map(|capacity| format!("  {capacity}")));
    }
    lines
}

#[test]
fn every_volume_of_the_class_is_listed_with_a_reason() {
    let cluster = Cluster::with_manifests(&[
        volume("a5", "5Gi", "east", ""),
        volume("b7", "7Gi", "east", ""),
        volume("c1", "1Gi", "east", ""),
        volume("d5", "5Gi", "west", ""),
        volume("e5", "5Gi", "east", "").replace("Available", "Released"),
        volume("f5", "5Gi", "east", ", claimRef: {namespace: team, name: other}"),
        volume("g5", "5Gi", "east", "").replace("[ReadWriteOnce]", "[ReadOnlyMany]"),
        claim("data", "local", "4Gi", ""),
    ]);
    assert_eq!(
        explained(&cluster, &pod(&["data"]), "a"),
        [
            "data gets a5",
            "  a5 is taken",
            "  b7 matches, but is not the smallest match",
            "  c1 has 1Gi, the claim requests 4Gi",
            "  d5 is not accessible from this node",
            "  e5 is Released, not Available",
            "  f5 belongs to claim team/other",
            "  g5 does not offer ReadWriteOnce",
        ]
    );
    assert_eq!(explained(&cluster, &pod(&["data"]), "b")[0], "data gets d5");
}

#[test]
fn each_claim_of_a_pod_is_explained_separately() {
    let cluster = Cluster::with_manifests(&[
        volume("a5", "5Gi", "east", ""),
        volume("b7", "7Gi", "west", ""),
        bound("old", "b7"),
        claim("one", "local", "2Gi", ""),
        claim("two", "local", "3Gi", ""),
        claim("provisioned", "fast", "9Gi", ""),
    ]);
    assert_eq!(
        explained(&cluster, &pod(&["one", "two", "old", "provisioned"]), "a"),
        [
            "old is bound to b7, which is not accessible from the node: no matching NodeSelectorTerms",
            "one gets a5",
            "  a5 is taken",
            "  b7 is not accessible from this node",
            "two gets no volume: no volume of its class matches, and the class has no provisioner",
            "  a5 is selected for another claim of the pod",
            "  b7 is not accessible from this node",
            "provisioned was not evaluated, because another claim of the pod gets no volume",
        ]
    );
}

#[test]
fn capacities_are_listed_if_a_capacity_check_applies() {
    let capacities = zone_capacity("e", "east", "4Gi") + &zone_capacity("w", "west", "9Gi");
    let cluster = Cluster::new(&[CSI_DRIVER, &capacities, &claim("data", "fast", "5Gi", "")].concat());
    assert_eq!(
        explained(&cluster, &pod(&["data"]), "a"),
        [
            "data gets no volume: no volume of its class matches, and no CSIStorageCapacity accessible from the node is large enough",
            "  default/e: 4Gi, which is insufficient",
            "  default/w: 9Gi, which is not accessible from the node",
        ]
    );
    assert_eq!(
        explained(&cluster, &pod(&["data"]), "b")[0],
        "data gets a new volume of class fast, for which default/w has enough capacity"
    );
}

/// The explanation reports success exactly if Filter does.
#[test]
fn explanation_agrees_with_filter() {
    let cluster = Cluster::with_manifests(&[
        volume("v5", "5Gi", "east", ""),
        claim("data", "local", "4Gi", ""),
        claim("more", "local", "4Gi", ""),
        claim("provisioned", "fast", "4Gi", ""),
    ]);
    for claims in [&["data"][..], &["data", "more"], &["provisioned"], &["data", "provisioned"]] {
        for (node, reasons) in cluster.filter(&pod(claims)).unwrap() {
            let found = cluster.fixture.snapshot.get(&node).and_then(|info| info.node()).unwrap();
            let state = cluster.pre_filter(&pod(claims)).unwrap();
            let explained = explain_match(&state, found).unwrap();
            let is_satisfied = |claim: &ClaimExplanation| {
                matches!(
                    claim.outcome,
                    ClaimOutcome::Bound(_) | ClaimOutcome::Matched(_) | ClaimOutcome::Provisioned { .. }
                )
            };
            assert_eq!(explained.iter().all(is_satisfied), reasons.is_empty(), "{claims:?} on {node}");
        }
    }
}
