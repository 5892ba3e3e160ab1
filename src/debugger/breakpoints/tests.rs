//! Tests of the condition language, including that no input makes the parser panic.

use proptest::prelude::*;

use super::Relation;
use super::expr::{Expr, Field, Op, Operand, ScoreKind};
use super::parse::condition;
use super::{Condition, WatchExpression};

fn error(text: &str) -> String {
    Condition::parse(text).unwrap_err().to_string()
}

fn compare(left: Operand, op: Op, right: Operand) -> Expr {
    Expr::Compare { left, op, right }
}

fn text(text: &str) -> Operand {
    Operand::Text(text.to_owned())
}

#[test]
fn parses_common_spellings_of_conditions() {
    let field = |field, op, right| compare(Operand::Field(field), op, right);
    for source in ["node == n1", "node=n1", "node == \"n1\"", "((node == 'n1'))"] {
        assert_eq!(
            condition(source).unwrap(),
            field(Field::Node, Op::Relation(Relation::Equal), text("n1")),
            "{source}"
        );
    }
    let score = Operand::Score(ScoreKind::Normalized, "NodeResourcesBalancedAllocation".to_owned());
    let label = Operand::Label("app.kubernetes.io/name".to_owned());
    for (source, expected) in [
        ("preemption", Expr::Is(Operand::Field(Field::Preemption))),
        (
            "score(NodeResourcesBalancedAllocation) > 80",
            compare(score, Op::Relation(Relation::Greater), Operand::Number(80)),
        ),
        (
            "chosen != last",
            field(Field::Chosen, Op::Relation(Relation::NotEqual), Operand::Field(Field::Last)),
        ),
        ("label(app.kubernetes.io/name) ~ web*", compare(label, Op::Like, text("web*"))),
        ("waited > 90", field(Field::Waited, Op::Relation(Relation::Greater), Operand::Millis(90_000))),
        ("waited > 2m", field(Field::Waited, Op::Relation(Relation::Greater), Operand::Millis(120_000))),
        ("event == Node/Update", field(Field::Event, Op::Relation(Relation::Equal), text("Node/Update"))),
        // A name that looks like a number is parsed as a string.
        ("node == 17", field(Field::Node, Op::Relation(Relation::Equal), text("17"))),
    ] {
        assert_eq!(condition(source).unwrap(), expected, "{source}");
    }
}

#[test]
fn precedence_is_not_then_and_then_or() {
    let all = ["a", "b", "c"]
        .map(|name| compare(Operand::Field(Field::Node), Op::Relation(Relation::Equal), text(name)));
    let [a, b, c] = all.map(Box::new);
    let expected = Expr::Or(Box::new(Expr::Not(a)), Box::new(Expr::And(b, c)));
    assert_eq!(condition("!(node == a) || node == b && node == c").unwrap(), expected);
    assert_eq!(condition("not node == a or node == b and node == c").unwrap(), expected);
}

#[test]
fn codes_points_and_outcomes_are_validated_case_insensitively() {
    let equals = |field, value| compare(Operand::Field(field), Op::Relation(Relation::Equal), text(value));
    assert_eq!(condition("code == unschedulable").unwrap(), equals(Field::Code, "Unschedulable"));
    assert_eq!(condition("phase == prefilter").unwrap(), equals(Field::Point, "PreFilter"));
    assert!(error("code == Unscheduleable").ends_with("\"Unscheduleable\" is not one of Success, Error, Unschedulable, UnschedulableAndUnresolvable, Wait, Skip, Pending"));
    assert!(error("outcome == Gone").contains("is not one of Bound"));
}

#[test]
fn parse_error_shows_its_location() {
    assert_eq!(
        error("node == n1 && nod == 2"),
        "node == n1 && nod == 2\n              ^^^\nunknown field \"nod\"; did you mean node?"
    );
    assert_eq!(error("node =="), "node ==\n       ^\na value is missing here");
    assert_eq!(error("(node == a"), "(node == a\n          ^\na closing parenthesis is missing");
    assert_eq!(
        error("node == a node == b"),
        "node == a node == b\n          ^^^^\nexpected && or || before this"
    );
    assert_eq!(error("node > a"), "node > a\n     ^\nnode must be compared with == or ~");
    assert_eq!(error("attempts ~ 3"), "attempts ~ 3\n         ^\nattempts must be compared with ==, < or >");
    assert_eq!(error("attempts >= many"), "attempts >= many\n            ^^^^\nattempts is a number");
    assert_eq!(error("pod ~ \"shop"), "pod ~ \"shop\n      ^^^^^\nunterminated string");
    assert!(error("node == {a}").contains("quote names that contain it"));
    assert!(error("").contains("expected a condition"));
    assert!(error("score > 3").contains("write score(PLUGIN)"));
    assert!(error(&"!".repeat(200)).contains("nested too deeply"));
    assert!(error(&"(".repeat(200)).contains("nested too deeply"));
}

#[test]
fn every_field_can_be_named_and_watched() {
    for field in Field::ALL {
        assert_eq!(Field::named(field.name()), Some(*field));
        assert_eq!(WatchExpression::parse(field.name()).unwrap().text(), field.name());
        assert!(!field.description().is_empty());
    }
    WatchExpression::parse("score(NodeResourcesFit)").unwrap();
    WatchExpression::parse("pod ~ web && attempts > 2").unwrap();
    assert!(WatchExpression::parse("nothing").is_err());
}

proptest! {
    #[test]
    fn arbitrary_input_parses_or_fails_with_a_location(input in ".{0,60}") {
        if let Err(error) = Condition::parse(&input) {
            prop_assert!(input.is_char_boundary(error.at.start) && error.at.end <= input.len());
            prop_assert!(!error.to_string().is_empty());
        }
        let _ = WatchExpression::parse(&input);
    }

    #[test]
    fn arbitrary_token_sequence_parses_or_fails_with_a_location(
        tokens in proptest::collection::vec(proptest::sample::select(vec![
            "node", "pod", "score", "label", "(", ")", "==", "!=", "~", ">", "&&", "||", "!", "not", "3", "5s", "\"a b\"",
            "shop/*", "code", "Unschedulable", "chosen", "last", "true",
        ]), 0..24)
    ) {
        let input = tokens.join(" ");
        if let Err(error) = Condition::parse(&input) {
            prop_assert!(error.column() <= input.chars().count());
        }
    }
}
