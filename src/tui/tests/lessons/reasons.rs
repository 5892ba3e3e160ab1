//! Tests that the scheduler's results explain every correct and incorrect answer.

use schedscope_scheduler::plugins::registry::in_tree_registry;
use schedscope_tui::lessons::feedback::{explain_correct, explain_incorrect};
use schedscope_tui::lessons::functions::FUNCTIONS;
use schedscope_tui::lessons::{Answer, Course, CourseProgress, Expression, LessonBlock, Question, play};

use super::course;

/// Returns the incorrect choices of a question, or a range of incorrect inputs if it has none.
fn incorrect_answers(question: &Question, answer: &Answer) -> Vec<String> {
    let mut inputs = question.choices.clone();
    if inputs.is_empty() {
        inputs.extend((-1..=101).map(|number| number.to_string()));
        inputs.extend(["none", "yes", "no", "node-1", "web", "NodePorts"].map(str::to_owned));
    }
    inputs.retain(|input| answer.is(input) == Some(false));
    inputs
}

fn reason(course: &mut Course, answer: &str) -> String {
    course.answer(answer).unwrap();
    match course.blocks().pop() {
        Some(LessonBlock::Incorrect(_, lines)) => lines.join("\n"),
        // A question with evidence explains only after the answer.
        Some(LessonBlock::Actions(actions)) if !actions.is_empty() => {
            assert!(course.blocks().contains(&LessonBlock::Incorrect(answer.to_owned(), Vec::new())));
            let mut revealed = course.clone();
            revealed.reveal().unwrap();
            let lines = |block| {
                if let LessonBlock::Revealed(_, lines) = block { Some(lines.join("\n")) } else { None }
            };
            revealed.blocks().into_iter().find_map(lines).unwrap()
        }
        other => panic!("{answer}: {other:?}"),
    }
}

/// Opens a question for a learner who has stepped.
fn open(id: &str, question: usize) -> Course {
    let lessons = course();
    let at = lessons.iter().position(|lesson| lesson.id == id).unwrap();
    let mut course =
        Course::open(lessons.into(), at, in_tree_registry(), CourseProgress::default(), None).unwrap();
    course.set_n_operations(usize::MAX);
    for _ in 1..question {
        course.reveal().unwrap();
        course.advance().unwrap();
    }
    course
}

#[test]
#[ignore = "slow"]
fn every_incorrect_answer_of_every_lesson_has_a_reason_or_keys_and_a_later_explanation() {
    for lesson in course() {
        let played = play(&lesson, &in_tree_registry()).unwrap();
        let mut course = open(&lesson.id, 1);
        for (question, played) in lesson.questions.iter().zip(&played.questions) {
            let answers = incorrect_answers(question, &played.answer);
            assert!(!answers.is_empty(), "{}", question.ask);
            for answer in answers {
                let reason = reason(&mut course, &answer);
                assert!(!reason.is_empty(), "{}: {}: {answer}", lesson.id, question.ask);
            }
            course.reveal().unwrap();
            if !course.is_done() {
                course.advance().unwrap();
            }
        }
    }
}

#[test]
fn reasons_state_the_facts_of_the_lessons_manifests() {
    let cases: &[(&str, usize, &str, &[&str])] = &[
        ("queues", 1, "report-job", &["report-job has priority 0", "priority 1000"]),
        ("queues", 2, "3", &["web is Pending", "NodeResourcesFit rejects node-1"]),
        ("backoff", 1, "backoff", &["postgres: Unschedulable for", "NodeResourcesFit"]),
        ("backoff", 2, "unschedulable", &["NodeAdd", "node-2", "returned Queue"]),
        ("backoff", 3, "yes", &["popped from backoffQ"]),
        ("gates", 1, "1", &["example.com/quota"]),
        ("filter", 1, "5", &["only 4 nodes"]),
        ("filter", 1, "0", &["node-4 passes"]),
        ("filter", 2, "yes", &["UnschedulableAndUnresolvable"]),
        ("score", 2, "node-2", &["NodeResourcesFit scores it 40 and the best node 60"]),
        ("node-affinity", 2, "none", &["nothing evicts it"]),
        ("ports", 1, "node-2", &["NodePorts rejects node-2", "8080"]),
        ("spread", 1, "node-a1", &["PodTopologySpread rejects node-a1", "maxSkew"]),
        ("pod-affinity", 1, "node-a1", &["anti-affinity: 1 pod", "hostname=node-a1"]),
        ("spread", 2, "PodTopologySpread", &["Not run"]),
        ("preemption", 1, "catalog", &["only on node-1", "10 on node-2", "node-1 with 100"]),
        ("preemption", 1, "batch-1", &["If batch-2 stays on node-2", "Insufficient cpu"]),
        ("preemption", 2, "yes", &["Nominated to node-2"]),
        ("budgets", 1, "report-job", &["PDB violations"]),
        ("budgets", 2, "checkout-1", &["checkout-1 has priority 1000", "below 1000"]),
        ("volumes", 1, "disk-1", &["NodeResourcesFit rejects node-1"]),
        ("devices", 1, "gpu-0", &["node-1/gpu-0 is unusable", "node-2/gpu-0 is unusable", "40Gi"]),
        ("gangs", 1, "none", &["only 2 of its pods exist"]),
        ("gangs", 3, "Success", &["GangScheduling returns Wait at Permit"]),
        ("profiles", 3, "1", &["no profile is named missing"]),
        ("hints", 2, "yes", &["NodeAdd", "returned Skip"]),
        // The pod is deleted after 10s, and its grace period is 30s.
        ("hints", 3, "UnschedulableTimeout", &["at 40s", "no UnschedulableTimeout event"]),
        ("reading", 2, "NodePorts, NodeAffinity", &["NodePorts rejects no node", "rejects node-4"]),
        ("reading", 2, "Taint", &["Taint is not the full name"]),
        ("skip", 1, "4", &["NodeAffinity restricts the search to node-1 and node-3"]),
        ("skip", 2, "2", &["The PreFilter of NodePorts returns Skip"]),
        ("cycle-state", 1, "3500m", &["2 + 500m = 2500m", "1500m"]),
        ("timers", 1, "1s", &["Attempt 2 at 5m30s (the unschedulablePods timeout)"]),
        ("heaps", 2, "checkout", &["checkout (priority 100) is in podErrorBackoffQ"]),
        ("dry-run", 1, "batch, indexer", &["With batch added back: Insufficient cpu"]),
        ("reading", 3, "yes", &["NodeResourcesFit rejects node-1"]),
    ];
    let mut missing = Vec::new();
    for (id, question, answer, facts) in cases {
        let reason = reason(&mut open(id, *question), answer);
        let absent = facts.iter().filter(|fact| !reason.contains(**fact));
        missing.extend(absent.map(|fact| format!("{id} {question}, {answer}: no {fact:?} in {reason:?}")));
    }
    assert!(missing.is_empty(), "{}", missing.join("\n"));
}

/// Custom lessons can use any function on any object, so this evaluates them all in the built-in clusters.
#[test]
#[ignore = "slow"]
fn every_function_explains_every_value_that_it_returns() {
    let mut unused: Vec<&str> = FUNCTIONS.iter().map(|function| function.name).collect();
    for lesson in course() {
        for question in play(&lesson, &in_tree_registry()).unwrap().questions {
            let state = &question.lesson_state;
            for function in FUNCTIONS {
                for (pod, _) in state.objects.pods.iter() {
                    let arguments = function.arguments.iter().map(|parameter| match *parameter {
                        "POD" => &*pod.name,
                        "NODE" => "node-1",
                        "PLUGIN" => "NodeResourcesFit",
                        "LABEL" => "zone",
                        "N" => "1",
                        "NAME" => "db-data",
                        "CLAIM" => "trainer-gpu",
                        "KIND" => "Pod",
                        "METHOD" => "Filter",
                        "KEY" => "PreFilterNodeResourcesFit",
                        "FIELD" => "cpu",
                        other => panic!("no sample value for {other}"),
                    });
                    let text = format!("{}({})", function.name, arguments.collect::<Vec<_>>().join(", "));
                    let expression = Expression::parse(&text).unwrap();
                    let Ok(value) = expression.evaluate(state) else { continue };
                    unused.retain(|name| *name != function.name);
                    assert!(!explain_correct(&expression, state).is_empty(), "{}: {text}", lesson.id);
                    for answer in ["none", "node-2", "web", "0", "7"] {
                        let is_explained = || !explain_incorrect(&expression, state, answer).is_empty();
                        assert!(value.is(answer) != Some(false) || is_explained(), "{}: {text}", lesson.id);
                    }
                }
            }
        }
    }
    assert!(unused.is_empty(), "{unused:?}");
}
