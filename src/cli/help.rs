//! The layout of `--help`, which follows kubectl: commands in groups, examples before the flags, and shared flags on a
//! page of their own.

use clap::builder::styling::Style;
use clap::{Arg, Command};
use schedscope_debugger::PositionSpec;

use crate::cli::flags::shared::SharedFlags;

/// The top-level commands by group, in the order of the help.
const GROUPS: [(&str, &[&str]); 7] = [
    ("Troubleshooting Commands", &["pending", "explain", "fix", "dump"]),
    ("Planning Commands", &["whatif", "audit", "capacity", "compare"]),
    ("Console Commands", &["sandbox", "live", "learn"]),
    ("Simulation Commands", &["run", "generate"]),
    ("Recording Commands", &["replay", "recording"]),
    ("Scheduler Commands", &["serve", "attach", "config"]),
    ("Other Commands", &["options", "version", "completions", "man"]),
];

/// A comment and the arguments that it describes.
type Example = (&'static str, &'static str);

/// The examples of each command. The tests of the documentation run them.
#[rustfmt::skip]
const EXAMPLES: &[(&str, &[Example])] = &[
    ("", &[
        ("Open the console on the sample cluster", ""),
        ("Open the console on a dump of your cluster", "-f cluster.tar.gz"),
        ("List the Pending pods of the current kubeconfig context", "pending"),
    ]),
    ("pending", &[
        ("List the Pending pods of the current kubeconfig context", "pending"),
        ("List those of one namespace in a dump", "pending -n search -f cluster.tar.gz"),
        ("List those of the built-in sample cluster", "pending --sample"),
        ("Print only the names of the pods", "pending -n search -o name -f cluster.tar.gz"),
        ("Print changes until interrupted", "pending --watch"),
    ]),
    ("explain", &[
        ("Explain why the pods of a workload are Pending", "explain sts/indexer -n search"),
        ("Explain why a pod is not placed on node-3", "explain web-5 -n shop --against node-3 -f cluster.yaml"),
        ("Check a manifest before you apply it", "explain --pod pod.yaml -f cluster.yaml"),
    ]),
    ("fix", &[
        ("Print the kubectl commands that make a workload schedulable", "fix sts/indexer -n search"),
        ("Print up to five fixes for a pod in a dump", "fix indexer-0 -n search --max 5 -f cluster.yaml"),
    ]),
    ("dump", &[
        ("Save the cluster of the current kubeconfig context", "dump -o today.tar.gz"),
        ("Replace names with pseudonyms, to share the dump", "dump --redact -o shared.tar.gz"),
        ("Write one moment of a recording as manifests", "dump --rec preemption-pdb@start -o moment.yaml"),
    ]),
    ("whatif", &[
        ("Check whether a node can be drained", "whatif drain node-1"),
        ("Drain a node and add two others", "whatif drain node-1 add 2 like node-2 -f cluster.yaml"),
        ("Replace the nodes of a pool in turn", "whatif upgrade -l pool=general --surge 1 -f cluster.yaml"),
        ("Check whether a release rolls out", "whatif add release.yaml -n shop -f cluster.yaml"),
        ("List the pods that an upgrade to Kubernetes 1.37 affects", "whatif version 1.37"),
        ("Compare the decisions of a recording with those of 1.34", "whatif version 1.34 --rec session.rec"),
    ]),
    ("audit", &[
        ("Audit the cluster of the current kubeconfig context", "audit"),
        ("Fail a pipeline on new findings in one namespace", "audit -n shop --accept accepted.yaml"),
        ("Print the result for every node of a dump", "audit -o json -f cluster.yaml"),
    ]),
    ("capacity", &[
        ("Count how many more replicas of a Deployment fit", "capacity deploy/web -n shop"),
        ("Count the replicas of a manifest that fit with preemption", "capacity --pod pod.yaml --preempt -f cluster.yaml"),
    ]),
    ("compare", &[
        ("Schedule all pods again with each configuration", "compare --configs default,packing.yaml --reschedule -f cluster.yaml"),
        ("Compare the default with a preset on the sample cluster", "compare --configs default,eks-most-allocated --sample"),
        ("Rerun a recording with another configuration", "compare --configs packing.yaml --rec session.rec"),
    ]),
    ("sandbox", &[
        ("Step through the scheduling of a dump", "sandbox -f cluster.tar.gz"),
        ("Open a built-in scenario", "sandbox --scenario rush-hour"),
        ("Let kubectl connect to the sandbox", "sandbox --serve-api --kubeconfig-out sandbox.kubeconfig"),
    ]),
    ("live", &[
        ("Watch the current kubeconfig context without writing to it", "live"),
        ("Print each decision of the cluster with its prediction", "live -o json"),
    ]),
    ("learn", &[
        ("Start or continue the course", "learn"),
        ("List the lessons", "learn --list"),
    ]),
    ("run", &[
        ("Schedule the Pending pods of a dump", "run -f cluster.yaml"),
        ("Use another configuration, and record the run", "run -f cluster.yaml --config packing.yaml --record packing.rec"),
    ]),
    ("generate", &[
        ("Write a cluster of 50 nodes to a directory", "generate --nodes 50 --pods 400 -o generated"),
        ("Print a small cluster with GPU workloads", "generate --nodes 10 --pods 40 --mix web=3,gpu"),
    ]),
    ("replay", &[
        ("List the built-in recordings", "replay"),
        ("Open a built-in recording", "replay preemption-pdb"),
        ("Verify every decision of a recording", "replay --check session.rec"),
    ]),
    ("recording", &[
        ("Write a report of a built-in recording", "recording export preemption-pdb --markdown"),
        ("Prepare a recording for a bug report", "recording redact session.rec shared.rec.zst"),
    ]),
    ("recording diff", &[
        ("Rerun a recording with another configuration", "compare --configs packing.yaml --rec session.rec --record packing.rec"),
        ("Show why each pod is placed differently", "recording diff session.rec packing.rec"),
    ]),
    ("recording redact", &[
        ("Prepare a recording for a bug report", "recording redact session.rec shared.rec.zst"),
    ]),
    ("recording export", &[
        ("Write a web page that steps through a recording", "recording export preemption-pdb -o preemption.html"),
        ("Write a report of the first three cycles", "recording export preemption-pdb --markdown --to 3"),
        ("Take a screenshot after the first cycle", "recording export session.rec --at 1 -o cycle.svg"),
        ("Make an animation for a README", "recording export gang-permit --animated-svg -o gang.svg"),
    ]),
    ("recording save", &[
        ("Save the last 15 minutes of a running scheduler", "recording save --since 15m -o incident.rec.zst"),
    ]),
    ("serve", &[
        ("Run with kube-scheduler's flags", "serve --config scheduler.yaml --kubeconfig scheduler.conf"),
        ("Allow consoles on this machine to attach", "serve --config scheduler.yaml --console-socket"),
        ("Record a day of the cluster's own scheduler, without writing", "serve --observe --history-duration 24h --history-dir history"),
    ]),
    ("attach", &[
        ("View a scheduler that was started with --console-socket", "attach"),
        ("View it and take control", "attach --operate"),
    ]),
    ("config", &[
        ("Print the default configuration", "config view"),
        ("Check a configuration", "config validate scheduler.yaml"),
    ]),
    ("config view", &[
        ("Print a configuration with all defaults", "config view -o yaml scheduler.yaml"),
        ("Print only what it changes", "config view --changed scheduler.yaml"),
    ]),
    ("config validate", &[
        ("Print all errors with their line and column", "config validate scheduler.yaml"),
    ]),
    ("options", &[
        ("Print the flags for connections, simulations and the console", "options"),
    ]),
    ("version", &[
        ("Print the version", "version"),
    ]),
    ("completions", &[
        ("Write the completion script for bash", "completions bash > schedscope.bash"),
    ]),
    ("man", &[
        ("Print the page of a command", "man explain"),
        ("Write all pages to a directory", "man --out man1"),
    ]),
];

/// Adds the groups and the examples to the help. `program` is the name by which the program is invoked.
pub(super) fn apply(root: Command, program: &str) -> Command {
    let heading = *root.get_styles().get_header();
    let literal = *root.get_styles().get_literal();

    let mut template = "{about}\n\n".to_owned();
    for (title, names) in GROUPS {
        template.push_str(&format!("{heading}{title}:{heading:#}\n"));
        for command in names.iter().filter_map(|name| root.find_subcommand(name)) {
            let about = command.get_about().map(ToString::to_string).unwrap_or_default();
            template.push_str(&format!("  {literal}{:13}{literal:#}{about}\n", command.get_name()));
        }
        template.push('\n');
    }

    template.push_str(&format!(
        "{heading}Examples:{heading:#}\n{}\n{{usage-heading}} {{usage}}\n\n\
         Use \"{program} COMMAND --help\" for the examples and flags of a command.\n\
         Use \"{program} options\" for the flags that commands share, such as --kubeconfig and --theme.\
         {{after-help}}",
        examples("", program)
    ));

    let shared = SharedFlags::new();
    let (root, _) = shared.hide(root);
    root.help_template(template).mut_subcommands(|command| lay_out(command, "", program, heading, &shared))
}

fn lay_out(command: Command, parent: &str, program: &str, heading: Style, shared: &SharedFlags) -> Command {
    let path = format!("{parent} {}", command.get_name());
    let examples = examples(path.trim_start(), program);
    let (command, sections) = shared.hide(command);
    let mut template = format!(
        "{{about}}\n\n{heading}Examples:{heading:#}\n{examples}\n\
         {{usage-heading}} {{usage}}\n\n{{all-args}}{{after-help}}"
    );
    if !sections.is_empty() {
        template.push_str(&format!("\n\nMore flags, in \"{program} options\": {}.", sections.join(", ")));
    }
    command
        .help_template(template)
        .mut_args(with_values_inline)
        .mut_subcommands(|command| lay_out(command, &path, program, heading, shared))
}

/// Lists the values of a flag without their descriptions, for which clap would spread every flag over three lines.
/// The manual pages have them.
fn with_values_inline(flag: Arg) -> Arg {
    let values = flag.get_possible_values();
    if values.iter().all(|value| value.get_help().is_none()) {
        return flag;
    }
    let names: Vec<&str> = values.iter().map(|value| value.get_name()).collect();
    let help = format!("{} [values: {}]", flag.get_help().cloned().unwrap_or_default(), names.join(", "));
    flag.help(help).hide_possible_values(true)
}

/// Returns the page of `schedscope options`.
pub(super) fn options() -> String {
    let mut page = SharedFlags::new()
        .page()
        .mut_args(with_values_inline)
        .max_term_width(100)
        .about("Several commands accept these flags. The help of each command names its sections.")
        .after_help(format!("A position in a recording is {}.", PositionSpec::FORMS))
        .help_template("{about}\n\n{all-args}{after-help}");
    page.render_help().to_string()
}

/// Returns the indented examples of the command at `path`, such as `config view`.
pub(super) fn examples(path: &str, program: &str) -> String {
    let examples = EXAMPLES.iter().filter(|(name, _)| *name == path).flat_map(|(_, examples)| *examples);
    let examples = examples.map(|(comment, arguments)| {
        format!("  # {comment}\n  {}\n", format!("{program} {arguments}").trim_end())
    });
    examples.collect::<Vec<_>>().join("\n")
}
