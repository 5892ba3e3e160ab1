//! Expands CEL macros into comprehensions and presence tests.
//!
//! Supports cel-go's standard macros (`has`, `all`, `exists`, `exists_one`, `map`, `filter`), the macros for
//! optional values (`optMap`, `optFlatMap`), two-variable comprehensions, `sortBy` and `cel.bind`.

use super::super::stack::with_stack;
use super::ast::{Comprehension, Element, Expr, ExprKind, Field, Id, Literal, MapEntry, operator};
use super::source::{Issue, Position};

/// The name of the hidden accumulator, which no expression can use.
const ACCUMULATOR: &str = "@result";
/// The accumulator's name in older versions, which is still reserved.
const OLD_ACCUMULATOR: &str = "__result__";
const UNUSED: &str = "#unused";
const SORT_INPUT: &str = "@__sortBy_input__";

/// Maximum number of nodes after macro expansion. `optMap` duplicates its target.
// DIVERGES: kube-scheduler expands macros in device selectors until it runs out of memory. Here expansion is
// limited.
const MAX_NODES: usize = 200_000;

/// Returns the number of nodes in an expression.
fn size(expr: &Expr) -> usize {
    1 + expr.children().into_iter().map(|child| with_stack(|| size(child))).sum::<usize>()
}

/// The first and the optional second variable of a comprehension.
type Variables = (String, Option<String>);

type Expanded = Result<Expr, Issue>;

/// Creates nodes at the source position of the call being expanded.
struct Expander<'a> {
    /// The source position of each node, indexed by id.
    positions: &'a mut Vec<Position>,
    call: Id,
}

/// Expands a call if its name and arity match a macro. Otherwise returns the plain call.
pub(super) fn expand(
    positions: &mut Vec<Position>,
    id: Id,
    function: String,
    target: Option<Expr>,
    args: Vec<Expr>,
) -> Expanded {
    let mut expander = Expander { positions, call: id };
    match (function.as_str(), target, args.len()) {
        ("has", None, 1) => expander.has(args),
        ("all" | "exists" | "exists_one", Some(target), 2) => expander.quantifier(&function, target, args),
        ("all" | "exists" | "exists_one" | "existsOne", Some(target), 3) => {
            expander.quantifier_two(&function, target, args)
        }
        ("map", Some(target), 2 | 3) => expander.map(target, args),
        ("filter", Some(target), 2) => expander.filter(target, args),
        ("optMap" | "optFlatMap", Some(target), 2) => expander.optional_map(&function, target, args),
        ("transformList" | "transformMap" | "transformMapEntry", Some(target), 3 | 4) => {
            expander.transform(&function, target, args)
        }
        ("sortBy", Some(target), 2) => expander.sort_by(target, args),
        ("bind", Some(target), 3) if matches!(&target.kind, ExprKind::Ident(name) if name == "cel") => {
            expander.bind(args)
        }
        (_, target, _) => {
            let target = target.map(Box::new);
            Ok(Expr { id, kind: ExprKind::Call { target, function, args } })
        }
    }
}

impl Expander<'_> {
    fn position(&self, id: Id) -> Position {
        self.positions.get(id).copied().flatten()
    }

    fn new_id(&mut self, position: Position) -> Id {
        self.positions.push(position);
        self.positions.len() - 1
    }

    fn make(&mut self, kind: ExprKind) -> Expr {
        let position = self.position(self.call);
        Expr { id: self.new_id(position), kind }
    }

    fn literal(&mut self, literal: Literal) -> Expr {
        self.make(ExprKind::Literal(literal))
    }

    fn ident(&mut self, name: &str) -> Expr {
        self.make(ExprKind::Ident(name.to_owned()))
    }

    fn accumulator(&mut self) -> Expr {
        self.ident(ACCUMULATOR)
    }

    fn call(&mut self, function: &str, args: Vec<Expr>) -> Expr {
        self.make(ExprKind::Call { target: None, function: function.to_owned(), args })
    }

    fn member(&mut self, function: &str, target: Expr, args: Vec<Expr>) -> Expr {
        let target = Some(Box::new(target));
        self.make(ExprKind::Call { target, function: function.to_owned(), args })
    }

    fn list(&mut self, value: Option<Expr>) -> Expr {
        let elements = value.into_iter().map(|value| Element { value, optional: false }).collect();
        self.make(ExprKind::List(elements))
    }

    fn fold(
        &mut self,
        range: Expr,
        (variable, second_variable): Variables,
        accumulator: &str,
        [init, condition, step, result]: [Expr; 4],
    ) -> Expr {
        let accumulator = accumulator.to_owned();
        let fold =
            Comprehension { range, variable, second_variable, accumulator, init, condition, step, result };
        self.make(ExprKind::Comprehension(Box::new(fold)))
    }

    fn issue(&self, id: Id, message: impl Into<String>) -> Issue {
        Issue { position: self.position(id), message: message.into() }
    }

    /// Returns the name of a variable that a macro declares.
    fn variable(&self, expr: &Expr, error_message: &str) -> Result<String, Issue> {
        match &expr.kind {
            ExprKind::Ident(name) if name == ACCUMULATOR || name == OLD_ACCUMULATOR => {
                Err(self.issue(expr.id, "iteration variable overwrites accumulator variable"))
            }
            ExprKind::Ident(name) => Ok(name.clone()),
            _ => Err(self.issue(expr.id, error_message)),
        }
    }

    fn simple_name(&self, expr: &Expr, error_message: &str) -> Result<String, Issue> {
        match &expr.kind {
            ExprKind::Ident(name) => Ok(name.clone()),
            _ => Err(self.issue(expr.id, error_message)),
        }
    }

    fn has(&mut self, args: Vec<Expr>) -> Expanded {
        let id = args.first().map_or(self.call, |arg| arg.id);
        match args.into_iter().next().map(|arg| arg.kind) {
            Some(ExprKind::Select { operand, field, .. }) => {
                Ok(self.make(ExprKind::Select { operand, field, test_only: true }))
            }
            _ => Err(self.issue(id, "invalid argument to has() macro")),
        }
    }

    fn quantifier(&mut self, function: &str, range: Expr, args: Vec<Expr>) -> Expanded {
        let [variable, predicate] = self.take(args)?;
        let variable = self.variable(&variable, "argument must be a simple name")?;
        Ok(self.quantified(function, range, (variable, None), predicate))
    }

    fn quantifier_two(&mut self, function: &str, range: Expr, args: Vec<Expr>) -> Expanded {
        let [first, second, predicate] = self.take(args)?;
        let (first, second) = self.two_variables(&first, &second)?;
        Ok(self.quantified(function, range, (first, Some(second)), predicate))
    }

    fn two_variables(&self, first: &Expr, second: &Expr) -> Result<(String, String), Issue> {
        const NOT_A_NAME: &str = "argument must be a simple name";
        let first_name = self.simple_name(first, NOT_A_NAME)?;
        let second_name = self.simple_name(second, NOT_A_NAME)?;
        if first_name == second_name {
            return Err(self.issue(second.id, format!("duplicate variable name: {first_name}")));
        }
        self.variable(first, NOT_A_NAME)?;
        self.variable(second, NOT_A_NAME)?;
        Ok((first_name, second_name))
    }

    fn quantified(&mut self, function: &str, range: Expr, variables: Variables, predicate: Expr) -> Expr {
        let (init, condition, step, result);
        match function {
            "all" => {
                init = self.literal(Literal::Bool(true));
                let accumulated = self.accumulator();
                condition = self.call(operator::NOT_STRICTLY_FALSE, vec![accumulated]);
                let accumulated = self.accumulator();
                step = self.call(operator::AND, vec![accumulated, predicate]);
                result = self.accumulator();
            }
            "exists" => {
                init = self.literal(Literal::Bool(false));
                let accumulated = self.accumulator();
                let not = self.call(operator::NOT, vec![accumulated]);
                condition = self.call(operator::NOT_STRICTLY_FALSE, vec![not]);
                let accumulated = self.accumulator();
                step = self.call(operator::OR, vec![accumulated, predicate]);
                result = self.accumulator();
            }
            _ => {
                init = self.literal(Literal::Int(0));
                condition = self.literal(Literal::Bool(true));
                let accumulated = self.accumulator();
                let one = self.literal(Literal::Int(1));
                let incremented = self.call(operator::ADD, vec![accumulated, one]);
                let accumulated = self.accumulator();
                step = self.call(operator::CONDITIONAL, vec![predicate, incremented, accumulated]);
                let accumulated = self.accumulator();
                let one = self.literal(Literal::Int(1));
                result = self.call(operator::EQUALS, vec![accumulated, one]);
            }
        }

        self.fold(range, variables, ACCUMULATOR, [init, condition, step, result])
    }

    fn map(&mut self, range: Expr, args: Vec<Expr>) -> Expanded {
        let mut args = args.into_iter();
        let Some((variable, second)) = args.next().zip(args.next()) else {
            return Err(self.issue(self.call, "argument is not an identifier"));
        };

        let variable = self.variable(&variable, "argument is not an identifier")?;
        let (filter, value) = match args.next() {
            Some(value) => (Some(second), value),
            None => (None, second),
        };
        Ok(self.collect_list(range, (variable, None), value, filter))
    }

    fn filter(&mut self, range: Expr, args: Vec<Expr>) -> Expanded {
        let [element, predicate] = self.take(args)?;
        let variable = self.variable(&element, "argument is not an identifier")?;
        Ok(self.collect_list(range, (variable, None), element, Some(predicate)))
    }

    /// Builds a fold that appends `value` to a list for each element that passes `filter`, if there is one.
    fn collect_list(&mut self, range: Expr, variables: Variables, value: Expr, filter: Option<Expr>) -> Expr {
        let init = self.list(None);
        let accumulated = self.accumulator();
        let element = self.list(Some(value));
        let step = self.call(operator::ADD, vec![accumulated, element]);
        self.filtered(range, variables, init, step, filter)
    }

    /// Builds a fold that applies `step` only to the elements that pass `filter`, if there is one.
    fn filtered(
        &mut self,
        range: Expr,
        variables: Variables,
        init: Expr,
        step: Expr,
        filter: Option<Expr>,
    ) -> Expr {
        let condition = self.literal(Literal::Bool(true));
        let step = match filter {
            Some(filter) => {
                let accumulated = self.accumulator();
                self.call(operator::CONDITIONAL, vec![filter, step, accumulated])
            }
            None => step,
        };
        let result = self.accumulator();
        self.fold(range, variables, ACCUMULATOR, [init, condition, step, result])
    }

    fn transform(&mut self, function: &str, range: Expr, args: Vec<Expr>) -> Expanded {
        let mut args = args.into_iter();
        let [Some(first), Some(second), Some(third)] = [args.next(), args.next(), args.next()] else {
            return Err(self.issue(self.call, "argument must be a simple name"));
        };

        let (first, second) = self.two_variables(&first, &second)?;
        let (filter, value) = match args.next() {
            Some(value) => (Some(third), value),
            None => (None, third),
        };

        if function == "transformList" {
            return Ok(self.collect_list(range, (first, Some(second)), value, filter));
        }

        let mut insert_args = vec![self.accumulator()];
        if function == "transformMap" {
            insert_args.push(self.ident(&first));
        }
        insert_args.push(value);
        let step = self.call(operator::MAP_INSERT, insert_args);

        let init = self.make(ExprKind::Map(Vec::new()));
        Ok(self.filtered(range, (first, Some(second)), init, step, filter))
    }

    fn optional_map(&mut self, function: &str, target: Expr, args: Vec<Expr>) -> Expanded {
        let [variable, value] = self.take(args)?;
        let message = format!("{function}() variable name must be a simple identifier");
        let variable = self.simple_name(&variable, &message)?;
        if self.positions.len() + size(&target) > MAX_NODES {
            return Err(self.issue(self.call, "expression expands to too many nodes"));
        }
        let copy = self.copy(&target);
        let present = self.member("hasValue", target, Vec::new());
        let init = self.member("value", copy, Vec::new());
        let mut mapped = self.bound(&variable, init, value);
        if function == "optMap" {
            mapped = self.call("optional.of", vec![mapped]);
        }
        let none = self.call("optional.none", Vec::new());
        Ok(self.call(operator::CONDITIONAL, vec![present, mapped, none]))
    }

    fn bind(&mut self, args: Vec<Expr>) -> Expanded {
        let [variable, init, result] = self.take(args)?;
        let name = self.simple_name(&variable, "cel.bind() variable names must be simple identifiers")?;
        Ok(self.bound(&name, init, result))
    }

    /// Binds a variable for `result`, using a fold over an empty list.
    fn bound(&mut self, variable: &str, init: Expr, result: Expr) -> Expr {
        let range = self.list(None);
        let condition = self.literal(Literal::Bool(false));
        let step = self.ident(variable);
        self.fold(range, (UNUSED.to_owned(), None), variable, [init, condition, step, result])
    }

    fn sort_by(&mut self, target: Expr, args: Vec<Expr>) -> Expanded {
        if matches!(
            target.kind,
            ExprKind::Literal(_) | ExprKind::Map(_) | ExprKind::Struct { .. } | ExprKind::Broken
        ) {
            let message =
                "sortBy can only be applied to a list, identifier, comprehension, call or select expression";
            return Err(self.issue(target.id, message));
        }
        let range = self.ident(SORT_INPUT);
        let keys = self.map(range, args)?;
        let input = self.ident(SORT_INPUT);
        let sorted = self.member(operator::SORT_BY_KEYS, input, vec![keys]);
        Ok(self.bound(SORT_INPUT, target, sorted))
    }

    /// Checks that there are exactly `N` arguments and returns them as an array.
    fn take<const N: usize>(&self, args: Vec<Expr>) -> Result<[Expr; N], Issue> {
        <[Expr; N]>::try_from(args).map_err(|_| self.issue(self.call, "wrong number of arguments"))
    }

    /// Copies an expression, assigning new ids.
    fn copy(&mut self, expr: &Expr) -> Expr {
        let position = self.position(expr.id);
        let id = self.new_id(position);
        let kind = with_stack(|| self.copy_kind(&expr.kind));
        Expr { id, kind }
    }

    fn copy_kind(&mut self, kind: &ExprKind) -> ExprKind {
        match kind {
            ExprKind::Broken | ExprKind::Literal(_) | ExprKind::Ident(_) => kind.clone(),
            ExprKind::Select { operand, field, test_only } => ExprKind::Select {
                operand: Box::new(self.copy(operand)),
                field: field.clone(),
                test_only: *test_only,
            },
            ExprKind::Call { target, function, args } => ExprKind::Call {
                target: target.as_ref().map(|target| Box::new(self.copy(target))),
                function: function.clone(),
                args: args.iter().map(|arg| self.copy(arg)).collect(),
            },
            ExprKind::List(elements) => {
                let copy = |element: &Element| Element {
                    value: self.copy(&element.value),
                    optional: element.optional,
                };
                ExprKind::List(elements.iter().map(copy).collect())
            }
            ExprKind::Map(entries) => {
                let copy = |entry: &MapEntry| MapEntry {
                    key: self.copy(&entry.key),
                    value: self.copy(&entry.value),
                    optional: entry.optional,
                };
                ExprKind::Map(entries.iter().map(copy).collect())
            }
            ExprKind::Struct { name, fields } => {
                let position = self.position(self.call);
                let copy = |field: &Field| Field {
                    id: self.new_id(position),
                    name: field.name.clone(),
                    value: self.copy(&field.value),
                    optional: field.optional,
                };
                ExprKind::Struct { name: name.clone(), fields: fields.iter().map(copy).collect() }
            }
            ExprKind::Comprehension(fold) => ExprKind::Comprehension(Box::new(Comprehension {
                range: self.copy(&fold.range),
                variable: fold.variable.clone(),
                second_variable: fold.second_variable.clone(),
                accumulator: fold.accumulator.clone(),
                init: self.copy(&fold.init),
                condition: self.copy(&fold.condition),
                step: self.copy(&fold.step),
                result: self.copy(&fold.result),
            })),
        }
    }
}
