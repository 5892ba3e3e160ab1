//! Tests that whatever a screen shows can be pointed at: by selecting it, or by typing its name.
//!
//! The tests know only the screens and the names of the generated objects.

use proptest::prelude::*;
use regex::Regex;

use schedscope_tui::commands::{self, CommandCx, ParsedCommand};
use schedscope_tui::panes::Subject;
use schedscope_tui::theme::library::Themes;

use super::driver::{Console, assert_shows};
use super::managed_cluster::{ManagedCluster, managed_cluster};

const MEDIUM: (u16, u16) = (120, 36);

/// Ways to each kind of selection.
const SELECTIONS: [&str; 12] = [
    "j",
    "n",
    "n x",
    ":run_outcome 1",
    "n :show_nodes",
    "n :show_matrix",
    "n :show_cycle :pane_unfold G k k k",
    "n n :show_log",
    "n :pods",
    ":deploy",
    ":sts G",
    ":deploy d",
];

/// Returns the keys and commands that the help lists for the selection.
fn offers(console: &mut Console) -> Vec<String> {
    let help = console.keys("?");
    console.keys("esc");

    let mut lines = help.lines().skip_while(|line| !line.contains("SELECTED:"));
    let Some(column) = lines.next().and_then(|line| Some(line.split_once("SELECTED:")?.0.chars().count()))
    else {
        return Vec::new();
    };
    let rows =
        lines.map(|line| line.chars().skip(column).take_while(|c| !"│┃".contains(*c)).collect::<String>());
    let rows: Vec<String> = rows.take_while(|row| !row.trim().is_empty()).collect();

    let command = |offer: &str| match offer.split(' ').collect::<Vec<_>>()[..] {
        [":whatif", change, ..] => format!(":whatif_{change}"),
        [":scale", ..] => ":scale_3".to_owned(),
        [":rollout", ..] => ":rollout_restart".to_owned(),
        [":taint", ..] => ":taint_team=a:NoSchedule".to_owned(),
        [":label", ..] => ":label_team=a".to_owned(),
        [":set", "weight", ..] => ":weight_7".to_owned(),
        ref words => words[0].to_owned(),
    };
    rows.iter().flat_map(|row| row.trim().split("  ")).map(command).collect()
}

/// Returns the line of an error, or of a complaint about the selection.
fn complaint(screen: &str) -> Option<&str> {
    screen.lines().find(|line| line.starts_with(" ✗ ") || line.starts_with(" ! ") && line.contains("select"))
}

fn check_offers(cluster: &ManagedCluster, keys: &str) {
    let start = || {
        let mut console = Console::new(cluster.sandbox(), MEDIUM);
        console.keys(keys);
        console
    };

    for offer in offers(&mut start()) {
        let screen = start().keys(&offer);
        assert_eq!(complaint(&screen), None, "{keys}, then {offer}:\n{screen}");
    }
}

/// Returns the names for which a displayed word can stand.
fn meanings<'a>(word: &str, names: &'a [String]) -> Vec<&'a String> {
    let parts: Vec<String> = word.split('…').map(regex::escape).collect();
    let pattern = Regex::new(&format!("^([^/]*/)?{}$", parts.join(".+"))).unwrap();
    names.iter().filter(|name| pattern.is_match(name)).collect()
}

/// Returns the words of a screen that can be names.
fn words(screen: &str) -> Vec<String> {
    let word = Regex::new("[a-z0-9…][a-z0-9…./-]{4,}[a-z0-9…]").unwrap();
    let mut words: Vec<String> = word.find_iter(screen).map(|it| it.as_str().to_owned()).collect();
    words.sort();
    words.dedup();
    words
}

fn cordoned(console: &Console) -> Vec<&str> {
    let nodes = console.backend.target().scheduler().objects().nodes.values();
    nodes.filter(|node| node.spec.unschedulable).map(|node| &**node.name()).collect()
}

fn check_names(cluster: &ManagedCluster, keys: &str, size: (u16, u16)) {
    let mut console = Console::new(cluster.sandbox(), size);
    let shown = console.keys(keys);
    let pods = console.backend.target().scheduler().objects().pods.keys().map(ToString::to_string);
    let objects: Vec<String> = pods.chain(cluster.nodes.iter().cloned()).collect();
    let groups = [ManagedCluster::zone_of, ManagedCluster::pool_of];
    let mut group_names: Vec<String> = (0..6).flat_map(|at| groups.map(|of| of(at).to_owned())).collect();
    group_names.sort();
    group_names.dedup();

    for word in words(&shown) {
        match (&meanings(&word, &objects)[..], &meanings(&word, &group_names)[..]) {
            ([name], []) => {
                let screen = console.enter(&format!("describe {word}"));
                let selected = match console.shell.selected() {
                    Some(Subject::Pod(pod)) => pod.to_string(),
                    Some(Subject::Node(node)) => node.to_string(),
                    _ => String::new(),
                };
                assert_eq!((complaint(&screen), &selected), (None, *name), "{word} in\n{shown}");
            }
            ([], [group]) => {
                let mut console = Console::new(cluster.sandbox(), size);
                console.enter(&format!("cordon {word}"));

                let is_member = |(at, _): &(usize, &String)| groups.iter().any(|of| of(*at) == *group);
                let members: Vec<&str> =
                    cluster.nodes.iter().enumerate().filter(is_member).map(|(_, name)| &**name).collect();
                assert_eq!(cordoned(&console), members, "{word} in\n{shown}");
            }
            _ => {}
        }
    }
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(2))]

    #[test]
    fn every_offer_for_a_selection_works_without_a_name(cluster in managed_cluster()) {
        for keys in SELECTIONS {
            check_offers(&cluster, keys);
        }
    }
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(24))]

    #[test]
    fn every_displayed_name_is_an_argument(
        cluster in managed_cluster(),
        keys in proptest::sample::select(&SELECTIONS[..]),
        size in (60_u16..160, 24_u16..40),
    ) {
        check_names(&cluster, keys, size);
    }
}

fn gke() -> Console {
    Console::new(ManagedCluster::of_gke().sandbox(), MEDIUM)
}

fn parse(console: &Console, line: &str, is_script: bool) -> Result<ParsedCommand, String> {
    let themes = Themes::default();
    let cx = CommandCx { view: console.shell.view(), selected: None, pod: None, themes: &themes, is_script };
    commands::parse(line, &cx).map_err(|error| error.to_string())
}

#[test]
fn a_part_a_zone_and_a_pool_give_the_command_of_the_whole_name() {
    let console = gke();
    let node = "gke-prod-europe-west1-default-pool-3f9a1c2e-t4hn";
    for (typed, whole) in [
        ("cordon t4hn", format!("cordon {node}")),
        ("drain node/…default…t4hn --force", format!("drain {node} --force")),
        ("whatif add 2 like general", format!("whatif add 2 like {node}")),
        (
            "whatif down europe-west1-b",
            "whatif down -l topology.kubernetes.io/zone=europe-west1-b".to_owned(),
        ),
        ("drain zone=europe-west1-c", "drain --zone europe-west1-c".to_owned()),
        ("drain memory", "drain -l cloud.google.com/gke-nodepool=prod-memory-optimized-20261102".to_owned()),
        ("whatif add prod-memory-optimized-20261102", "whatif add 1 like memory".to_owned()),
        ("whatif add 3 nodes general", format!("whatif add 3 like {node}")),
        (
            "describe deploy checkout-api-gateway -n payments",
            "describe deploy/payments/checkout-api-gateway".to_owned(),
        ),
        (
            "fix --namespace=payments deploy/checkout-api-gateway",
            "fix deploy/payments/checkout-api-gateway".to_owned(),
        ),
        (
            "taint -l topology.kubernetes.io/zone=europe-west1-b a=b:NoSchedule",
            "taint topology.kubernetes.io/zone=europe-west1-b a=b:NoSchedule".to_owned(),
        ),
        ("apply -f web.yaml", "apply web.yaml".to_owned()),
        ("get pods -n payments -o wide", "get pods payments".to_owned()),
        ("scale kafka 5", "scale sts/data-platform/strimzi-kafka-cluster-broker 5".to_owned()),
        (
            "rollout restart deploy/operator",
            "rollout restart deploy/monitoring/kube-prometheus-stack-operator".to_owned(),
        ),
        ("delete broker-0", "delete pod data-platform/strimzi-kafka-cluster-broker-0".to_owned()),
        ("edit exporter", "edit deploy data-platform/my-release-postgresql-exporter".to_owned()),
        ("explain broker-0 t4hn", format!("explain data-platform/strimzi-kafka-cluster-broker-0 {node}")),
        ("break chosen == t4hn", format!("break chosen == {node}")),
        ("weight fit=3", "weight NodeResourcesFit 3".to_owned()),
    ] {
        assert_eq!(parse(&console, typed, false), Ok(parse(&console, &whole, false).unwrap()), "{typed}");
    }
}

#[test]
fn a_name_that_fits_several_objects_lists_them() {
    assert_eq!(
        parse(&gke(), "scale checkout 3", false).unwrap_err(),
        "\"checkout\" matches 2 names; specify one of them: deployment/payments/checkout-api-gateway, \
         deployment/payments-staging/checkout-api-gateway"
    );
}

#[test]
fn a_script_must_write_out_what_it_destroys() {
    let console = gke();
    for line in ["drain t4hn", "down west1-b", "delete broker-0", "scale kafka 0", "taint t4hn a:NoExecute"] {
        assert!(parse(&console, line, false).is_ok(), "{line}");
        assert!(parse(&console, line, true).unwrap_err().contains("requires the whole name"), "{line}");
    }
    for line in ["cordon t4hn", "whatif drain t4hn", "drain t4hn --dry-run", "down europe-west1-b"] {
        assert!(parse(&console, line, true).is_ok(), "{line}");
    }
}

#[test]
fn a_filter_without_a_match_goes_on_to_the_rest_of_the_cluster() {
    let mut console = gke();
    console.keys(&"n ".repeat(12));

    assert_shows(&console.keys("2 / b r o k e r - 0"), &["enter search the cluster"], &[]);
    assert_shows(&console.keys("enter enter"), &["pod data-platform/strimzi-kafka-cluster-broker-0"], &[]);

    console.keys("esc / q q q enter");
    assert!(!console.shell.has_overlay());
}

#[test]
fn an_unknown_command_is_looked_up_in_the_help() {
    let console = gke();
    for (word, hint) in [("note", ":mark --note TEXT?"), ("diff", ":compare?"), ("cordn", "\"cordon\"?")] {
        assert_eq!(
            parse(&console, word, false),
            Err(format!("unknown command {word:?}; did you mean {hint}"))
        );
    }
}

#[test]
fn describing_a_zone_shows_its_nodes() {
    for line in [":describe_europe-west1-b", ":describe_zone_west1-b", ":nodes_europe-west1-b"] {
        let mut console = gke();
        let screen = console.keys(line);

        assert_eq!(console.shell.focused(), schedscope_tui::panes::PaneId::Nodes, "{screen}");
        assert!(screen.contains("zone=europe-west1-b") && screen.contains("2 of 6"), "{screen}");
    }
}

#[test]
fn a_deployment_that_the_input_lacks_is_explained_by_its_replica_set() {
    for line in [":explain_deploy/web", ":explain_deploy/web_-n_shop"] {
        let screen = Console::sample((120, 36)).keys(line);
        assert!(screen.contains("shop/web-5 would be placed"), "{screen}");
    }
}
