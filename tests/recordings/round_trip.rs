//! Round-trip tests for the recording format.

use std::sync::Arc;

use proptest::prelude::*;
use serde_json::json;

use schedscope_api::manifest::{Source, load};
use schedscope_api::objects::{Container, ContainerPort, Pod, PodCondition, ResourceRequirements};
use schedscope_api::{Object, Quantity, Rng, Str, Time};
use schedscope_recording::{Compression, Header, Masking, READ_ANNOTATIONS, Record};
use schedscope_sandbox::testkit::sandboxes::START;
use schedscope_scheduler::SchedulerOptions;
use schedscope_scheduler::config::{ConfigReadOptions, FeatureGates, PluginCatalog, SchedulerConfig};
use schedscope_scheduler::effect::{ApiFailure, ApiFailureReason, EffectId};
use schedscope_scheduler::framework::extender::ExtenderResponse;
use schedscope_scheduler::input::{Command, Input};
use schedscope_scheduler::tasks::BackgroundTask;
use schedscope_scheduler::trace::{EvaluatedState, PriorBinding};

use super::{header_of, recording_of, records};
use crate::conformance::archive::read_packed;
use crate::support::sweep::Sweep;

fn inputs_of(bytes: &[u8]) -> Vec<(Time, Input)> {
    let inputs = records(bytes).into_iter().filter_map(|record| match record {
        Record::Input { at, input, .. } => Some((at, *input)),
        _ => None,
    });
    inputs.collect()
}

/// Asserts that `inputs` round-trip, both uncompressed and compressed.
fn assert_round_trip(inputs: &[(Time, Input)], masking: &Masking) {
    for compression in [Compression::None, Compression::Zstd] {
        let read = inputs_of(&recording_of(inputs, compression, masking.clone()));
        assert_eq!(read.len(), inputs.len());
        for (read, written) in read.iter().zip(inputs) {
            assert_eq!(read, written);
            assert_eq!(quantity_strings(&read.1), quantity_strings(&written.1), "{written:?}");
        }
    }
}

/// Returns the string form of a pod's quantities, which equality ignores.
fn quantity_strings(input: &Input) -> Vec<String> {
    let (Input::Added(Object::Pod(pod)) | Input::Deleted(Object::Pod(pod))) = input else {
        return Vec::new();
    };
    let containers = pod.spec.containers.iter().flat_map(|container| container.resources.requests.values());
    containers.chain(pod.spec.overhead.values()).map(|quantity| quantity.to_lossless_string()).collect()
}

/// Returns a masking that preserves all annotations of the objects in `inputs`.
fn preserving_all_annotations(inputs: &[(Time, Input)]) -> Masking {
    let objects = inputs.iter().flat_map(|(_, input)| match input {
        Input::Added(object) | Input::Deleted(object) => vec![object],
        Input::Updated { old, new } => vec![old, new],
        _ => Vec::new(),
    });
    Masking {
        preserved_annotations: objects
            .flat_map(|object| object.metadata().annotations.keys())
            .map(ToString::to_string)
            .collect(),
        ..Masking::default()
    }
}

/// Returns add, update and delete inputs for each object, including some with a stale old version.
fn inputs_for(objects: &[Object]) -> Vec<(Time, Input)> {
    let mut inputs = Vec::new();
    for (i, object) in objects.iter().enumerate() {
        let at = START + schedscope_api::Duration::from_nanos(i as u64 * 7);
        let mut changed = object.clone();
        changed.metadata_mut().resource_version = format!("{i}-changed");
        inputs.push((at, Input::Added(object.clone())));
        inputs.push((at, Input::Updated { old: object.clone(), new: changed.clone() }));
        inputs.push((at, Input::Updated { old: object.clone(), new: changed.clone() }));
        inputs.push((at, Input::Deleted(if i % 2 == 0 { changed } else { object.clone() })));
        inputs.push((at, Input::Deleted(object.clone())));
    }
    inputs
}

/// Returns the inputs with their objects projected to the fields that the scheduler reads.
fn masked(inputs: &[(Time, Input)], masking: &Masking) -> Vec<(Time, Input)> {
    let mut masking = masking.clone();
    let mut mask = |object: &Object| masking.object(object).into_owned();
    let inputs = inputs.iter().map(|(at, input)| {
        let input = match input {
            Input::Added(object) => Input::Added(mask(object)),
            Input::Updated { old, new } => Input::Updated { old: mask(old), new: mask(new) },
            Input::Deleted(object) => Input::Deleted(mask(object)),
            other => other.clone(),
        };
        (*at, input)
    });
    inputs.collect()
}

#[test]
#[ignore = "slow"]
fn every_object_of_the_golden_clusters_round_trips() {
    let sweep = Sweep::one_in(8);
    let mut n_objects = 0;
    for archive in ["decide.tar.zst", "extenders.tar.zst"] {
        for (case, files) in sweep.select(read_packed(archive)) {
            let sources: Vec<Source> = files
                .iter()
                .filter(|(name, _)| matches!(name.as_str(), "cluster.yaml" | "pending.yaml"))
                .map(|(name, text)| Source { name: format!("{case}/{name}"), text: text.clone() })
                .collect();
            let Ok(loaded) = load(&sources) else { continue };
            n_objects += loaded.objects.len();
            let inputs = inputs_for(&loaded.objects);
            let masking = preserving_all_annotations(&inputs);
            let read = inputs_of(&recording_of(&inputs, Compression::None, masking.clone()));
            assert!(read == masked(&inputs, &masking), "{case}");
        }
    }
    assert!(n_objects > sweep.scale(2_000), "{n_objects} objects");
}

#[test]
fn every_kind_of_input_round_trips() {
    let pod = Arc::new(any_pod(&mut Rng::new(3)));
    let failure = |reason| ApiFailure { reason, message: "pods \"a\" not found\n".to_owned() };
    let inputs = [
        Input::Timeout,
        Input::EffectDone { id: EffectId(7), result: Ok(()) },
        Input::EffectDone { id: EffectId(u64::MAX), result: Err(failure(ApiFailureReason::NotFound)) },
        Input::EffectDone { id: EffectId(0), result: Err(failure(ApiFailureReason::Conflict)) },
        Input::Written { id: EffectId(8), result: Ok(Object::Pod(Arc::clone(&pod))) },
        Input::Written { id: EffectId(9), result: Err(failure(ApiFailureReason::Other)) },
        Input::ExtenderResponded {
            id: EffectId(10),
            answer: ExtenderResponse::Http {
                status: 200,
                body: "{\"NodeNames\":[\"\u{1F980}\\\"]}\0\r\n".to_owned(),
            },
        },
        Input::ExtenderResponded { id: EffectId(11), answer: ExtenderResponse::Failed("timeout".to_owned()) },
        Input::Command(Command::ScheduleOne),
        Input::Command(Command::NextPhase),
        Input::Command(Command::Pop("uid-1".into())),
        Input::Command(Command::Reevaluate(PriorBinding {
            sample: vec!["a".into(), "b".into()],
            uid: "uid-1".into(),
            node: "node-1".into(),
            state: EvaluatedState::Reconstructed,
        })),
        Input::Command(Command::ResumeTask(BackgroundTask::Preemption(Str::from("u")))),
        Input::Command(Command::ResumeTask(BackgroundTask::Binding(Str::from("")))),
        Input::Command(Command::ResumeTask(BackgroundTask::BackoffFlush)),
        Input::Command(Command::ResumeTask(BackgroundTask::LeftoverFlush)),
        Input::Command(Command::Activate(vec![])),
        Input::Command(Command::Activate(vec![Arc::clone(&pod), pod])),
        Input::Command(Command::AllowWaitingPod { uid: Str::from("u"), plugin: "P".to_owned() }),
        Input::Command(Command::RejectWaitingPod {
            uid: Str::from(""),
            plugin: String::new(),
            message: "no".to_owned(),
        }),
    ];
    let times = [0, 1, 1_767_225_600_000_000_001, u64::MAX - 1, u64::MAX].into_iter().cycle();
    let inputs: Vec<(Time, Input)> = times.map(Time::from_nanos).zip(inputs).collect();
    assert_round_trip(&inputs, &Masking::default());
}

/// Returns a pod with arbitrary field values.
fn any_pod(rng: &mut Rng) -> Pod {
    let text = |rng: &mut Rng| {
        let n = rng.below(5);
        let characters =
            ["a", "-", "/", ".", "\"", "\\", "\n", "\u{0}", "é", "\u{1F980}", "\u{202e}", " ", "{", "\u{7f}"];
        (0..n).map(|_| characters[rng.below(characters.len())]).collect::<String>()
    };
    let quantity = |rng: &mut Rng| -> Quantity {
        let quantities = [
            "0",
            "0.5",
            "0.50",
            "500m",
            "1.5Gi",
            "1536Mi",
            "1e3",
            "12E-3",
            "-1",
            "123456789012345678901",
            "0.0Ki",
            "1n",
            "0.1Ki",
            "99999999999999999999Ei",
            "1024",
            "3.000",
        ];
        quantities[rng.below(quantities.len())].parse().unwrap()
    };
    let numbers = [
        json!(0.1),
        json!(1e300),
        json!(-0.0),
        json!(u64::MAX),
        json!(i64::MIN),
        json!(5e-324),
        json!(0.30000000000000004),
    ];
    let mut pod = Pod::default();
    let metadata = &mut pod.metadata;
    metadata.name = text(rng).into();
    metadata.namespace = text(rng).into();
    metadata.uid = text(rng).into();
    metadata.resource_version = text(rng);
    metadata.generation = rng.next_u64().cast_signed();
    for _ in 0..rng.below(3) {
        metadata.labels.insert(text(rng).into(), text(rng).into());
        let annotation = READ_ANNOTATIONS[rng.below(READ_ANNOTATIONS.len())];
        metadata.annotations.insert(annotation.into(), text(rng).into());
    }
    metadata.creation_timestamp = (rng.below(2) == 0).then(|| Time::from_nanos(rng.next_u64()));
    metadata.deletion_timestamp = (rng.below(4) == 0).then(|| Time::from_secs(rng.below(1 << 30) as u64));
    let spec = &mut pod.spec;
    spec.node_name = text(rng).into();
    spec.priority = (rng.below(2) == 0).then(|| i32::try_from(rng.below(1 << 20)).unwrap());
    spec.host_users = [None, Some(true), Some(false)][rng.below(3)];
    for _ in 0..rng.below(4) {
        let port = ContainerPort {
            container_port: i32::MIN,
            host_port: i32::MAX,
            host_ip: text(rng),
            protocol: text(rng),
        };
        let container = Container {
            name: text(rng).into(),
            image: text(rng).into(),
            resources: ResourceRequirements {
                requests: [(text(rng).into(), quantity(rng))].into(),
                limits: [(text(rng).into(), quantity(rng))].into(),
                claims: Vec::new(),
            }
            .into(),
            ports: vec![port],
            ..Container::default()
        };
        spec.containers.push(container);
        spec.overhead.insert(text(rng).into(), quantity(rng));
    }
    for _ in 0..rng.below(3) {
        let source = json!({"number": numbers[rng.below(numbers.len())], "text": text(rng), "null": null, "list": [[], {}]});
        spec.volumes.push([("name".to_owned(), json!(text(rng))), (text(rng), source)].into_iter().collect());
    }
    pod.status.phase = text(rng);
    pod.status.start_time = (rng.below(2) == 0).then(|| Time::from_nanos(rng.next_u64()));
    pod.status.conditions = (0..rng.below(2))
        .map(|_| PodCondition {
            type_: text(rng),
            status: text(rng),
            message: text(rng),
            ..PodCondition::default()
        })
        .collect();
    pod
}

proptest! {
    #[test]
    #[ignore = "slow"]
    fn arbitrary_pods_round_trip(seed: u64, nanos: u64) {
        let mut rng = Rng::new(seed);
        let pods: Vec<Object> = (0..5).map(|_| Object::from(any_pod(&mut rng))).collect();
        let mut inputs = inputs_for(&pods);
        inputs[0].0 = Time::from_nanos(nanos);
        assert_round_trip(&inputs, &Masking::default());
    }
}

#[test]
#[ignore = "slow"]
fn every_configuration_round_trips_through_the_header() {
    let mut n_configurations = 0;
    for (_, files) in read_packed("config.tar.zst").into_iter().chain(read_packed("decide.tar.zst")) {
        for (name, text) in files.iter().filter(|(name, _)| name.ends_with(".yaml")) {
            let gates = FeatureGates::default();
            let catalog = PluginCatalog::default();
            let options = ConfigReadOptions { source: name, gates: &gates, catalog: &catalog };
            let Ok(config) = SchedulerConfig::read(text, options) else { continue };
            n_configurations += 1;
            let header = header_of(&config);
            let again = header.configuration(&|_| true).unwrap();
            assert_eq!(again.profiles, config.profiles, "{name}");
            assert_eq!(again.gates, config.gates);
        }
    }
    assert!(n_configurations > 50, "{n_configurations} configurations");
}

#[test]
fn header_names_exactly_one_release() {
    let config = SchedulerConfig::default_for_gates(&FeatureGates::default());
    let header = Header::new(&config, &SchedulerOptions::default(), START, "x").unwrap();
    let release = |kubernetes: &str| {
        let header = Header { kubernetes: kubernetes.to_owned(), ..header.clone() };
        header.feature_gates().ok().map(|gates| gates.release().to_string())
    };
    assert_eq!(release("v1.36.3").as_deref(), Some("v1.36.3"));
    assert_eq!(release("v1.34.2").as_deref(), Some("v1.34.2"));
    for unknown in ["v1.35", "v1.36", "v1.36.99", "v1.99.0", "latest"] {
        assert_eq!(release(unknown), None, "{unknown}");
    }
}

#[test]
fn header_preserves_feature_gates_and_omitted_plugins() {
    let gates = FeatureGates::parse("GenericWorkload=true,GangScheduling=true").unwrap();
    let mut config = SchedulerConfig::default_for_gates(&gates);
    config.drop_unavailable_plugins(&|name| name != "ImageLocality");
    let options = SchedulerOptions { seed: 77, gates, ..SchedulerOptions::default() };
    let header = Header::new(&config, &options, START, "x").unwrap();
    assert_eq!(header.left_out, ["ImageLocality"]);
    let again = header.configuration(&|_| true).unwrap();
    assert_eq!((again.profiles, again.gates), (config.profiles, gates));
    assert_eq!(header.options().unwrap().seed, 77);
}
