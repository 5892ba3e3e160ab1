//! Tests for user-facing configuration output: errors with locations, warnings, tables, diffs and `schedscope
//! config`.

use std::process::Output;

use schedscope_api::hidden::is_hidden;
use schedscope_scheduler::config::{
    ConfigReadOptions, Diagnostics, FeatureGates, LoadStage, SchedulerConfig, view,
};

use super::{catalog, documents, packed};
use crate::support::process::Command;

const HEAD: &str = "apiVersion: kubescheduler.config.k8s.io/v1\nkind: KubeSchedulerConfiguration\n";

fn read(body: &str) -> Result<SchedulerConfig, Diagnostics> {
    let (gates, catalog) = (FeatureGates::default(), catalog());
    let options = ConfigReadOptions { source: "sched.yaml", gates: &gates, catalog: &catalog };
    SchedulerConfig::read(&format!("{HEAD}{body}"), options)
}

fn rejected(body: &str) -> Diagnostics {
    read(body).expect_err("an invalid configuration")
}

#[test]
fn error_shows_file_line_column_and_source_line() {
    assert_eq!(
        rejected("profiles:\n- percentageOfNodesToScore: 101\n").to_string(),
        "sched.yaml:4:29: profiles[0].percentageOfNodesToScore: Invalid value: 101: not in valid range [0-100]\n  |\n4 \
         | - percentageOfNodesToScore: 101\n  |                             ^"
    );
    let diagnostics = rejected("parallelism: 2\nparallelism: 3\nprofils: []\n");
    assert_eq!(
        diagnostics.to_string(),
        "sched.yaml:4:1: duplicate field \"parallelism\"\n  |\n4 | parallelism: 3\n  | ^\nsched.yaml:5:1: unknown \
         field \"profils\", did you mean \"profiles\"?\n  |\n5 | profils: []\n  | ^"
    );
}

#[test]
fn all_errors_are_reported_at_once() {
    let body = "parallelism: 0\nfoo: 1\nprofiles:\n- schedulerName: a\n  plugins: {scores: {}}\n- schedulerName: a\n";
    let steps: Vec<(LoadStage, String)> =
        rejected(body).list.into_iter().map(|diagnostic| (diagnostic.step, diagnostic.text)).collect();
    let texts: Vec<(LoadStage, &str)> = steps.iter().map(|(step, text)| (*step, text.as_str())).collect();
    assert_eq!(
        texts,
        [
            (LoadStage::Decode, "unknown field \"profiles[0].plugins.scores\", did you mean \"score\"?"),
            (LoadStage::Decode, "unknown field \"foo\""),
            (
                LoadStage::Validate,
                "parallelism: Invalid value: 0: should be an integer value greater than zero"
            ),
            (LoadStage::Validate, "profiles[1].schedulerName: Duplicate value: {}"),
        ]
    );
}

#[test]
fn profile_build_error_points_at_the_plugin_or_each_argument() {
    let unknown = rejected("profiles:\n- plugins:\n    score:\n      enabled:\n      - name: Nope\n");
    assert_eq!(
        unknown.to_string(),
        "sched.yaml:7:9: initializing profiles: creating profile for scheduler name default-scheduler: ScorePlugin \
         \"Nope\" does not exist\n  |\n7 |       - name: Nope\n  |         ^"
    );
    let rejected = rejected(
        "profiles:\n- pluginConfig:\n  - name: NodeResourcesFit\n    args:\n      ignoredResources: ['-a', '-b']\n",
    );
    let lines: Vec<usize> =
        rejected.list.iter().flat_map(|diagnostic| &diagnostic.places).map(|p| p.column).collect();
    assert_eq!(lines, [26, 32]);
}

#[test]
fn settings_without_effect_produce_warnings() {
    let config = read(
        "profiles:\n- plugins:\n    filter:\n      disabled:\n      - name: NodePort\n      - name: ImageLocality\n  \
         pluginConfig:\n  - name: PrioritySort\n    args: {a: 1}\n  - name: Elsewhere\n---\n",
    )
    .unwrap();
    let texts: Vec<&str> = config.warnings.list.iter().map(|warning| warning.text.as_str()).collect();
    assert_eq!(
        texts,
        [
            "profiles[0].plugins.filter.disabled[0]: there is no plugin \"NodePort\"",
            "profiles[0].plugins.filter.disabled[1]: plugin \"ImageLocality\" has no Filter to disable",
            "profiles[0].pluginConfig[0]: plugin \"PrioritySort\" takes no arguments",
            "profiles[0].pluginConfig[1]: plugin \"Elsewhere\" is not enabled, so these arguments have no effect",
            "only the first document is read",
        ]
    );
    assert!(config.warnings.to_string().starts_with("sched.yaml:7:9: warning: profiles[0]"));
}

#[test]
fn extender_managed_resources_are_ignored_by_every_profile() {
    let config = read(
        "extenders:\n- urlPrefix: http://a\n  managedResources:\n  - {name: a.b/c, ignoredByScheduler: true}\n  - {name: \
         a.b/d}\nprofiles:\n- pluginConfig:\n  - name: NodeResourcesFit\n    args: {ignoredResources: [e.f/g]}\n",
    )
    .unwrap();
    let args = &config.profiles[0].plugin_config[0].args;
    assert_eq!(args["ignoredResources"], serde_json::json!(["a.b/c"]));
    let printed = documents(&view::yaml(&config).unwrap()).unwrap();
    let entries = printed[0]["profiles"][0]["pluginConfig"].as_array().unwrap();
    let fit = entries.iter().find(|entry| entry["name"] == "NodeResourcesFit").unwrap();
    assert_eq!(fit["args"]["ignoredResources"], serde_json::json!(["e.f/g"]), "the document stays as it was");
}

/// Returns the YAML output for a configuration with one profile. The name appears as a value and as a key.
fn yaml_with_scheduler_name(name: &str) -> String {
    let escaped: String = name.chars().map(|c| format!("\\U{:08X}", u32::from(c))).collect();
    view::yaml(&read(&format!("profiles:\n- schedulerName: \"{escaped}\"\n")).unwrap()).unwrap()
}

/// The spellings come from the YAML 1.1 type repository (yaml.org/type) and the YAML 1.2 core schema.
#[test]
fn yaml_output_quotes_strings_that_resolve_to_other_types() {
    for name in [
        "yes",
        "on",
        "N",
        "Off",
        "null",
        "~",
        "1e3",
        "0o7",
        "010",
        "0x1F",
        "1_000",
        "1:30",
        ".inf",
        "2026-01-01",
        "<<",
    ] {
        let output = yaml_with_scheduler_name(name);
        assert!(output.contains(&format!("schedulerName: \"{name}\"\n")), "{output}");
        assert!(output.contains(&format!("effectivePlugins:\n  \"{name}\":\n")), "{output}");
    }
    let defaults = documents(&view::yaml(&read("").unwrap()).unwrap()).unwrap();
    assert_eq!(defaults[0]["clientConnection"]["kubeconfig"], "");
}

#[test]
fn yaml_output_escapes_invisible_characters_without_changing_the_data() {
    for name in
        ["a\u{202e}b", "\u{200b}", "\\0\u{200b}", "\0\u{200b}", "\\0", "a\n---\nb", "\u{1b}[31m\u{e0041}"]
    {
        let output = yaml_with_scheduler_name(name);
        assert!(!output.contains(|c| is_hidden(c) && c != '\n'), "{output:?}");
        let printed = documents(&output).unwrap();
        assert_eq!(printed[0]["profiles"][0]["schedulerName"], name);
        assert!(printed[1]["effectivePlugins"].get(name).is_some(), "{output}");
    }
}

#[test]
fn table_lists_plugins_per_extension_point_with_weights_above_1() {
    let config = read("profiles:\n- plugins:\n    score:\n      disabled:\n      - name: '*'\n      enabled:\n      - name: \
                       NodeAffinity\n        weight: 7\n      - name: ImageLocality\n")
    .unwrap();
    let table = view::table(&config);
    let row = |name: &str| {
        let row = table.lines().find(|line| line.trim_start().starts_with(name)).unwrap_or_default();
        row.split_whitespace().collect::<Vec<_>>().join(" ")
    };
    assert_eq!(row("Score"), "Score NodeAffinity x7, ImageLocality");
    assert_eq!(row("QueueSort"), "QueueSort PrioritySort");
    assert_eq!(row("parallelism"), "parallelism 16");
    assert!(table.lines().all(|line| line.chars().count() <= 100), "{table}");
}

#[test]
fn diff_prints_one_line_per_difference_from_the_default() {
    assert_eq!(view::diff(&read("").unwrap()), "");
    let config = read(
        "parallelism: 8\ndelayCacheUntilActive: true\nprofiles:\n- schedulerName: packed\n  plugins:\n    multiPoint:\n      \
         disabled:\n      - name: NodeName\n    score:\n      enabled:\n      - name: TaintToleration\n        weight: 9\n  \
         pluginConfig:\n  - name: NodeResourcesFit\n    args:\n      scoringStrategy:\n        type: MostAllocated\n",
    )
    .unwrap();
    let words = |text: &str| -> Vec<String> {
        text.lines().map(|line| line.split_whitespace().collect::<Vec<_>>().join(" ")).collect()
    };
    assert_eq!(
        words(&view::diff(&config)),
        [
            "parallelism 16 -> 8",
            "delayCacheUntilActive false -> true",
            "profile packed (added)",
            "Filter - NodeName",
            "Score TaintToleration: weight 3 -> 9",
            "NodeResourcesFit scoringStrategy.type LeastAllocated -> MostAllocated",
            "profile default-scheduler (removed)",
        ]
    );
}

/// Runs `schedscope config` with `stdin` as standard input.
fn command(args: &[&str], stdin: &str) -> Output {
    Command::schedscope().arg("config").args(args).input(stdin).output().expect("the program")
}

#[test]
fn config_command_prints_both_documents_and_exits_with_2_on_errors() {
    let files = packed("generated.tar.zst");
    let output = command(&["view", "-o", "yaml", "-"], &files["000.yaml"]);
    let printed = documents(&String::from_utf8_lossy(&output.stdout)).unwrap();
    assert_eq!(printed, documents(&files["000.out"]).unwrap());
    assert_eq!(output.status.code(), Some(0));

    let output =
        command(&["validate", "-"], &format!("{HEAD}parallelism: 0\npercentageOfNodesToScore: -1\n"));
    let message = String::from_utf8_lossy(&output.stderr).into_owned();
    assert_eq!(output.status.code(), Some(2), "{message}");
    assert!(message.starts_with("standard input:3:14: parallelism: Invalid value: 0"), "{message}");
    assert!(
        message.contains("standard input:4:27: percentageOfNodesToScore: Invalid value: -1"),
        "{message}"
    );
    assert!(output.stdout.is_empty());

    let output = command(&["validate", "-"], HEAD);
    assert_eq!(String::from_utf8_lossy(&output.stdout), "valid: profile default-scheduler\n");
    let output = command(&["view", "--changed"], "");
    assert_eq!(String::from_utf8_lossy(&output.stdout), "no differences from the default configuration\n");

    let output = command(&["view", "--feature-gates", "Nope=true,SchedulerQueueingHints=false"], "");
    assert_eq!(output.status.code(), Some(2));
    assert_eq!(
        String::from_utf8_lossy(&output.stderr),
        "--feature-gates: unrecognized feature gate: Nope\n--feature-gates: cannot set feature gate \
         SchedulerQueueingHints to false, feature is locked to true\n"
    );
}
