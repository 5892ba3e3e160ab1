//! Tests that the engine computes the expected answer to every lesson question, and that a learner can
//! complete a course.

mod checklist;
mod console;

use std::collections::BTreeSet;
use std::fs;
use std::path::Path;
use std::sync::LazyLock;
use std::sync::{Arc, Mutex};

use schedscope_scheduler::framework::runtime::Registry;
use schedscope_scheduler::plugins::registry::in_tree_registry;
use schedscope_tui::lesson_check::check;
use schedscope_tui::lessons::functions::FUNCTIONS;
use schedscope_tui::lessons::script::{STEP_NAMES, UNTIL};
use schedscope_tui::lessons::{
    Course, CourseProgress, Lesson, LessonBlock, ProgressStore, Response, bundled, play,
};

fn course() -> Vec<Lesson> {
    static COURSE: LazyLock<Vec<Lesson>> =
        LazyLock::new(|| bundled::course().unwrap_or_else(|errors| panic!("{errors:#?}")));
    COURSE.clone()
}

fn read(text: &str) -> Lesson {
    let no_file = |name: &str| Err(format!("{name}: no such file").into());
    Lesson::read("lesson.toml", "lesson", text, &no_file).unwrap_or_else(|errors| panic!("{errors:#?}"))
}

#[test]
#[ignore = "slow"]
fn engine_computes_the_expected_answers_for_every_lesson() {
    let registry = in_tree_registry();
    let mut problems = Vec::new();
    for lesson in course() {
        if let Err(found) = check(&lesson, &registry) {
            problems.extend(found.iter().map(ToString::to_string));
        }
    }
    assert!(problems.is_empty(), "{}", problems.join("\n"));
}

#[test]
fn every_lesson_file_is_part_of_the_course() {
    let directory = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../recordings/lessons");
    let files: BTreeSet<String> = fs::read_dir(directory)
        .unwrap()
        .map(|entry| entry.unwrap().path().file_stem().unwrap().to_string_lossy().into_owned())
        .collect();
    let lessons: BTreeSet<String> = course().into_iter().map(|lesson| lesson.id).collect();
    assert_eq!(files, lessons);
}

#[test]
fn lessons_are_short_and_explain_every_answer() {
    for lesson in course() {
        assert!(lesson.title.chars().count() <= 40, "{}: {}", lesson.id, lesson.title);
        assert!(
            lesson.text.chars().count() <= 480,
            "{}: {} characters",
            lesson.id,
            lesson.text.chars().count()
        );
        let max_questions = if lesson.id == "overview" { 5 } else { 3 };
        assert!((1..=max_questions).contains(&lesson.questions.len()), "{}", lesson.id);
        for question in &lesson.questions {
            assert!(!question.because.is_empty(), "{}: {}", lesson.id, question.ask);
            assert!(question.because.chars().count() <= 330, "{}: {}", lesson.id, question.because);
            assert!(!question.evidence.is_empty(), "{}", question.ask);
            assert!(lesson.course != "basics" || !question.given.is_empty(), "{}", question.ask);
            assert!(question.ask.ends_with(['?', '.']), "{}: {}", lesson.id, question.ask);
        }
    }
}

#[test]
#[ignore = "slow"]
fn titles_are_distinct_and_objects_are_not_named_like_adjectives() {
    let lessons = course();
    let titles: BTreeSet<&str> = lessons.iter().map(|lesson| lesson.title.as_str()).collect();
    assert_eq!(titles.len(), lessons.len());
    let adjectives = ["big", "old", "free", "gated", "urgent", "lost", "first", "second", "third"];
    for lesson in &lessons {
        let sandbox = play(lesson, &in_tree_registry()).unwrap().initial;
        let view = sandbox.scheduler().view();
        for node in &view.nodes {
            assert!(node.name().starts_with("node-"), "{}: {}", lesson.id, node.name());
        }
        for (pod, _) in view.pods.iter() {
            assert!(!adjectives.contains(&&*pod.name), "{}: {pod}", lesson.id);
        }
    }
}

/// Returns the fenced code blocks of `language` in a Markdown text.
fn blocks<'a>(text: &'a str, language: &str) -> Vec<&'a str> {
    let begin = format!("```{language}\n");
    text.split(begin.as_str()).skip(1).filter_map(|rest| rest.split("```").next()).collect()
}

#[test]
fn documentation_covers_all_functions_and_keywords() {
    let text = include_str!("../../../../docs/reference/lessons.md");
    for function in FUNCTIONS {
        assert!(text.contains(&format!("`{}`", function.usage())), "{}", function.usage());
        assert!(text.contains(function.about), "{}", function.about);
    }
    for words in [UNTIL, STEP_NAMES] {
        for word in words.split('`').skip(1).step_by(2) {
            assert!(text.contains(word), "{word}");
        }
    }
    let examples = blocks(text, "toml");
    let whole = examples.iter().find(|example| example.contains("[[question]]")).unwrap();
    check(&read(whole), &in_tree_registry()).unwrap_or_else(|problems| panic!("{problems:#?}"));
}

const SMALL: &str = r#"
title = "Two nodes"
topic = "Filter"
text = "A small one."
cluster = """
apiVersion: v1
kind: Node
metadata: {name: small}
status: {allocatable: {cpu: "1", memory: 1Gi, pods: "10"}}
---
apiVersion: v1
kind: Node
metadata: {name: large}
status: {allocatable: {cpu: "4", memory: 1Gi, pods: "10"}}
---
apiVersion: v1
kind: Pod
metadata: {name: web}
spec: {containers: [{name: main, image: app, resources: {requests: {cpu: "2"}}}]}
"""

[[question]]
ask = "Where does web go?"
answer = "chosen(web)"
expect = "large"
choices = ["small", "large"]
hints = ["Count."]
because = "There is room."

[[question]]
ask = "How many?"
answer = "feasible(web)"
until = "now"
expect = 1
"#;

#[test]
fn wrong_expected_answer_is_reported_with_actual_value_and_location() {
    let wrong = SMALL.replace("expect = \"large\"", "expect = \"small\"").replace("expect = 1", "expect = 2");
    let problems = check(&read(&wrong), &in_tree_registry()).unwrap_err();
    let problems: Vec<String> = problems.iter().map(ToString::to_string).collect();
    assert_eq!(
        problems,
        [
            "lesson.toml:25:10: question 1, expect: expected \"small\", but the scheduler computed chosen(web) = large",
            "lesson.toml:34:10: question 2, expect: expected \"2\", but the scheduler computed feasible(web) = 1",
        ]
    );
}

#[test]
fn check_reports_what_a_learner_cannot_see_or_do_at_80x24() {
    let problems = |fields: &str| {
        let lesson = read(&format!("{SMALL}look = 'inspector/calls'\n{fields}\n"));
        let problems = check(&lesson, &in_tree_registry()).err().unwrap_or_default();
        problems.iter().map(ToString::to_string).collect::<String>()
    };
    let valid = "evidence = ['on 2 nodes']\nbecause = 'Press b, then s until \"[Filter]\" appears to see \"on 2 nodes\".'";
    assert_eq!(problems(valid), "");
    let long = format!("evidence = ['on 2 nodes']\nbecause = '{}'", "word ".repeat(300));
    for (fields, problem) in [
        (
            "evidence = ['on 9 nodes']",
            "question 2, evidence: at 80x24, no row of the panes contains \"on 9 nodes\"",
        ),
        ("evidence = ['calls on 9 nodes']", "the nearest row is \"Filter Filter ×8, on 2 nodes"),
        ("evidence = ['next panel']", "\"next panel\" is visible before the answer"),
        (
            "because = 'Press b, then s twice: \"[Score]\".'",
            "because: at 80x24, no row of the panes contains",
        ),
        ("because = 'Press m until \"Nowhere\" appears.'", "contains \"Nowhere\""),
        ("hints = ['Press f9.']", "hints: the key f9 changes nothing"),
        ("because = 'Press s a few times.'", "cannot play `s a few times`"),
        (&long, "the lesson panel does not show all of"),
    ] {
        let found = problems(fields);
        assert!(found.contains(problem), "{fields}: {found}");
    }
}

#[test]
fn choices_have_exactly_one_right_answer() {
    let problem = |choices: &str| {
        let text = SMALL.replace("[\"small\", \"large\"]", choices);
        let problems = check(&read(&text), &in_tree_registry()).unwrap_err();
        problems[0].to_string()
    };
    assert!(problem("['small', 'none']").ends_with("no choice matches the computed answer, large"));
    assert!(
        problem("['large', 'default/large']")
            .ends_with("more than one choice matches the computed answer, large")
    );
}

#[derive(Debug, Default)]
struct MemoryStore(Mutex<Vec<CourseProgress>>);

impl ProgressStore for MemoryStore {
    fn load(&self) -> CourseProgress {
        self.0.lock().unwrap().last().cloned().unwrap_or_default()
    }

    fn save(&self, progress: &CourseProgress) -> Result<(), Box<dyn std::error::Error + Send + Sync>> {
        self.0.lock().unwrap().push(progress.clone());
        Ok(())
    }
}

fn open(text: &str) -> (Course, Arc<MemoryStore>) {
    open_with(text, in_tree_registry())
}

fn open_with(text: &str, registry: Registry) -> (Course, Arc<MemoryStore>) {
    let saved = Arc::new(MemoryStore::default());
    let store: Arc<dyn ProgressStore> = Arc::<MemoryStore>::clone(&saved);
    let lessons: Arc<[Lesson]> = vec![read(text)].into();
    (Course::open(lessons, 0, registry, CourseProgress::default(), Some(store)).unwrap(), saved)
}

#[test]
fn a_wrong_answer_runs_to_the_evidence_and_gets_the_authors_reason() {
    let (mut course, saved) = open(SMALL);
    assert!(course.answer("c").unwrap_err().to_string().contains("small | large"));

    let step = course.answer("SMALL").unwrap();
    assert!(step.preset.is_some() && step.pod.is_some());
    assert_eq!(
        course.blocks()[1..],
        [
            LessonBlock::Result(Response::Incorrect("small".to_owned()), "large".to_owned()),
            LessonBlock::AboutGuess(
                "NodeResourcesFit rejects small: cpu 2 requested, 1 free of 1 (nothing requested). Insufficient cpu."
                    .to_owned()
            ),
            LessonBlock::Because("There is room.".to_owned())
        ]
    );
    assert!(course.is_revealed() && !course.is_done());
    course.advance().unwrap();
    assert_eq!(course.blocks()[0], LessonBlock::Text("A small one.".to_owned()));
    assert!(course.answer("many").unwrap_err().to_string().contains("not a whole number"));
    course.answer("1").unwrap();
    assert!(course.is_done());
    assert!(course.blocks().contains(&LessonBlock::Done(1, 2)));
    let saved = saved.0.lock().unwrap();
    assert_eq!(
        saved.last().and_then(|progress| progress.of("lesson")).map(|done| (done.right, done.of)),
        Some((1, 2))
    );
}

#[test]
fn hints_are_given_one_at_a_time_and_the_answer_can_be_revealed() {
    let (mut course, _) = open(SMALL);
    course.hint().unwrap();
    assert!(course.blocks().contains(&LessonBlock::Hint("Count.".to_owned())));
    assert!(course.hint().unwrap_err().to_string().contains("last hint"));
    assert!(course.advance().unwrap_err().to_string().contains("answer the question first"));
    course.reveal().unwrap();
    assert!(course.blocks().contains(&LessonBlock::Result(Response::Revealed, "large".to_owned())));
    course.restart();
    assert!(!course.is_revealed());
    assert!(course.next_lesson().unwrap_err().to_string().contains("the last lesson"));
    assert!(course.previous_lesson().unwrap_err().to_string().contains("the first lesson"));
}

#[test]
fn question_that_cannot_be_evaluated_is_reported() {
    let text = SMALL.replace("chosen(web)", "chosen(missing)");
    let problems = check(&read(&text), &in_tree_registry()).unwrap_err();
    assert_eq!(
        problems[0].to_string(),
        "lesson.toml:24:10: question 1, answer: pod missing has no scheduling attempt"
    );
    let text = SMALL.replace("until = \"now\"", "do = ['cordon nowhere']");
    let problems = check(&read(&text), &in_tree_registry()).unwrap_err();
    assert!(problems[0].to_string().contains("question 2, do: "), "{problems:?}");
}

const WHY: &str = r#"
[[question]]
do = ["create pod late cpu=3"]
ask = "Why does late not fit?"
choices = ["No node has 3 CPUs free", "No node is large enough"]
expect = "No node has 3 CPUs free"
evidence = ["Insufficient cpu"]
look = "matrix"
"#;

#[test]
fn question_about_a_reason_has_a_literal_answer_among_its_choices() {
    let text = format!("{SMALL}{WHY}");
    check(&read(&text), &in_tree_registry()).unwrap_or_else(|problems| panic!("{problems:#?}"));

    let (mut course, _) = open(&text);
    for _ in 0..2 {
        course.reveal().unwrap();
        course.advance().unwrap();
    }
    assert!(course.answer("no node").is_err(), "both choices start so");
    course.answer("no node has").unwrap();
    assert!(
        course
            .blocks()
            .contains(&LessonBlock::Result(Response::Correct, "No node has 3 CPUs free".to_owned()))
    );

    let other = text.replace("expect = \"No node has", "expect = \"No pod has");
    let problems = check(&read(&other), &in_tree_registry()).unwrap_err();
    assert!(problems[0].to_string().ends_with("is not one of the choices"), "{problems:?}");
}

#[test]
fn first_lesson_and_the_page_on_internals_name_every_extension_point_in_order() {
    // The extension points of the Scheduling Framework on kubernetes.io, on the path of a pod that fits.
    const PATH: &str = "PreEnqueue QueueSort PreFilter Filter PreScore Score NormalizeScore Reserve Permit \
                        PreBind Bind PostBind kubelet";
    let questions = course().remove(0).questions.into_iter();
    let lesson: String =
        questions.map(|question| format!("{} {} ", question.ask, question.because)).collect();
    let page = include_str!("../../../../docs/reference/internals.md");

    for text in [lesson.as_str(), blocks(page, "text")[0]] {
        let mut words = text.split(|c: char| !c.is_alphabetic());
        for step in PATH.split_whitespace() {
            assert!(words.any(|word| word == step), "no {step} at its place in\n{text}");
        }
        assert!(text.contains("PostFilter") && text.contains("Unreserve") && text.contains("binding cycle"));
    }
}

#[test]
#[ignore = "slow"]
fn incorrect_answer_that_names_a_node_or_a_pod_gets_the_evidence_for_it() {
    let mut n_explained = 0;
    for lesson in course() {
        let lessons: Arc<[Lesson]> = Arc::from([lesson.clone()]);
        let mut course =
            Course::open(lessons, 0, in_tree_registry(), CourseProgress::default(), None).unwrap();
        let objects = course.initial().api().objects().clone();
        let nodes = objects.nodes.iter().map(|(_, node)| node.metadata.name.to_string());
        let names: Vec<String> =
            nodes.chain(objects.pods.iter().map(|(key, _)| key.name.to_string())).collect();

        for question in &lesson.questions {
            let is_wrong = |name: &&String| !question.expect.split(", ").any(|right| right == *name);
            for name in question.choices.iter().filter(|it| names.contains(it)).filter(is_wrong) {
                let mut course = course.clone();
                course.answer(name).unwrap();
                let blocks = course.blocks();
                let fact = blocks.iter().find_map(|block| match block {
                    LessonBlock::AboutGuess(fact) => Some(fact),
                    _ => None,
                });
                assert!(fact.is_some_and(|it| it.contains(name.as_str())), "{}: {name}", lesson.id);
                n_explained += 1;
            }
            course.reveal().unwrap();
            let _ = course.advance();
        }
    }
    assert!(n_explained > 30, "{n_explained}");
}

#[test]
fn node_of_an_incorrect_answer_is_explained_with_its_own_skew() {
    let spread: Vec<Lesson> = course().into_iter().filter(|lesson| lesson.id == "spread").collect();
    let mut course =
        Course::open(spread.into(), 0, in_tree_registry(), CourseProgress::default(), None).unwrap();

    course.answer("node-a1").unwrap();

    // Zone a has 2 pods and zone c none, so one more gives 2 + 1 - 0.
    let is_fact = |block: &LessonBlock| matches!(block, LessonBlock::AboutGuess(fact) if fact.contains("PodTopologySpread rejects node-a1") && fact.contains("= 3 > maxSkew 1"));
    assert!(course.blocks().iter().any(is_fact), "{:?}", course.blocks());
}
