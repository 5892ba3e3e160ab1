//! Turns a type-checked syntax tree into an evaluation plan.
//!
//! Follows cel-go's `interpreter/planner.go` with the optimizations that Kubernetes enables: constant lists,
//! maps and conversions are folded, `in` with a constant list is a set lookup, and constant regular
//! expressions are precompiled. These affect more than speed: they change the cost of an evaluation, and
//! errors in constants are reported here.

use std::collections::BTreeSet;
use std::sync::Arc;

use super::checker::{Checked, Reference};
use super::declarations::{FUNCTIONS, Overload};
use super::functions;
use super::map::{Entries, Map};
use super::regex::{Regex, RegexError};
use super::stack::with_stack;
use super::syntax::ast::{Comprehension, Expr, ExprKind, Literal, operator};
use super::text::go_type;
use super::types::Type;
use super::value::{Fault, Native, Value};

/// The index of a variable's storage during evaluation.
pub(super) type Slot = usize;

/// An evaluation plan.
#[derive(Debug)]
pub(super) struct Plan {
    pub(super) root: Node,
    /// The initializer of each accumulator, indexed by slot. It is evaluated on first use.
    pub(super) inits: Vec<Option<Node>>,
}

/// A node of an evaluation plan.
#[derive(Debug)]
pub(super) enum Node {
    Constant(Value),
    Attribute(Box<Attribute>),
    And(Box<[Self; 2]>),
    Or(Box<[Self; 2]>),
    Call(Box<Call>),
    /// `value in [constants]`.
    InSet(Box<Self>, Value),
    List(Vec<(Self, bool)>),
    Map(Vec<PlannedEntry>),
    Fold(Box<Fold>),
    /// `a.or(b)` of optionals.
    OptionalOr(Box<[Self; 2]>),
    /// `a.orValue(b)`.
    OptionalOrValue(Box<[Self; 2]>),
    /// `accumulator + list`, where the accumulator is private to its fold.
    Append(Slot, Box<Self>),
    /// `cel.@mapInsert(accumulator, ..)`, where the accumulator is private to its fold.
    Insert(Slot, Vec<Self>),
}

/// An entry of a map literal.
#[derive(Debug)]
pub(super) struct PlannedEntry {
    pub(super) key: Node,
    pub(super) value: Node,
    /// Whether the entry is written `?key: value`, and is omitted if the value is an empty optional.
    pub(super) optional: bool,
}

/// A variable or other value, followed by field selections and indexes.
#[derive(Debug)]
pub(super) struct Attribute {
    pub(super) base: Base,
    pub(super) qualifiers: Vec<Qualifier>,
    /// Whether this is a presence test, `has(..)`.
    pub(super) test_only: bool,
}

/// The value to which an attribute's qualifiers apply.
#[derive(Debug)]
pub(super) enum Base {
    Global(String),
    Variable(Slot),
    Value(Node),
    Conditional(Box<Conditional>),
}

/// `condition ? if_true : if_false`. Qualifiers are applied to both branches.
#[derive(Debug)]
pub(super) struct Conditional {
    pub(super) condition: Node,
    pub(super) if_true: Attribute,
    pub(super) if_false: Attribute,
}

/// A field or an index.
#[derive(Clone, Debug)]
pub(super) struct Qualifier {
    pub(super) key: QualifierKey,
    pub(super) optional: bool,
    pub(super) test_only: bool,
}

/// The key of a qualifier. It is reference-counted because both branches of a conditional share it.
#[derive(Clone, Debug)]
pub(super) enum QualifierKey {
    Constant(Value),
    Attribute(Arc<Attribute>),
    Value(Arc<Node>),
}

/// A function call.
#[derive(Debug)]
pub(super) struct Call {
    pub(super) function: String,
    /// The overload, if type checking left only one.
    pub(super) overload: Option<&'static str>,
    pub(super) args: Vec<Node>,
    pub(super) dispatch: Dispatch,
    /// Whether the first failing argument skips the evaluation of the remaining ones.
    pub(super) stops_early: bool,
}

/// How the implementation of a function is found.
#[derive(Debug)]
pub(super) enum Dispatch {
    /// A single implementation that checks its argument types itself.
    Singleton(Native),
    /// A single overload. The argument types are checked if `guards` is set.
    One {
        overload: &'static Overload,
        native: Option<Native>,
        guards: bool,
    },
    /// The first overload that matches the arguments at run time.
    Any(&'static [Overload]),
    NotStrictlyFalse,
    /// `matches`, `find` and `findAll` with a constant pattern.
    Regex(Regex),
}

#[derive(Debug)]
pub(super) struct Fold {
    pub(super) range: Node,
    pub(super) accumulator: Slot,
    pub(super) variable: Slot,
    pub(super) second_variable: Option<Slot>,
    pub(super) condition: Node,
    pub(super) step: Node,
    pub(super) result: Node,
}

/// An error building a plan. The messages match cel-go's.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub(super) enum PlanError {
    /// The tree has a shape that the parser and the checker rule out.
    #[error("{0}")]
    Malformed(&'static str),
    #[error("unknown type: {0}")]
    UnknownType(String),
    #[error("reference to undefined type: {0}")]
    UndefinedType(String),
    #[error("invalid qualifier type: {0}")]
    Qualifier(&'static str),
    #[error(transparent)]
    Regex(#[from] RegexError),
    /// A conversion of a constant failed.
    #[error(transparent)]
    Conversion(#[from] Fault),
}

/// Builds the plan for an expression.
pub(super) fn plan(root: &Expr, checked: &Checked) -> Result<Plan, PlanError> {
    let mut planner = Planner { checked, scopes: Vec::new(), inits: Vec::new(), owned: BTreeSet::new() };
    let root = planner.node(root)?;
    Ok(Plan { root, inits: planner.inits })
}

struct Planner<'a> {
    checked: &'a Checked,
    scopes: Vec<(String, Slot)>,
    inits: Vec<Option<Node>>,
    /// Accumulators that start as an empty list or map and are private to their fold.
    owned: BTreeSet<Slot>,
}

type Planned = Result<Node, PlanError>;

impl Attribute {
    fn new(base: Base) -> Self {
        Self { base, qualifiers: Vec::new(), test_only: false }
    }

    fn from_node(node: Node) -> Self {
        match node {
            Node::Attribute(attribute) => *attribute,
            other => Self::new(Base::Value(other)),
        }
    }

    fn qualify(&mut self, qualifier: Qualifier) {
        match &mut self.base {
            Base::Conditional(conditional) => {
                conditional.if_true.qualify(qualifier.clone());
                conditional.if_false.qualify(qualifier);
            }
            _ => self.qualifiers.push(qualifier),
        }
    }
}

impl Planner<'_> {
    fn node(&mut self, expr: &Expr) -> Planned {
        with_stack(|| self.kind(expr))
    }

    fn kind(&mut self, expr: &Expr) -> Planned {
        match &expr.kind {
            ExprKind::Broken => Err(PlanError::Malformed("unsupported expr")),
            ExprKind::Literal(literal) => Ok(Node::Constant(constant(literal))),
            ExprKind::Ident(_) => {
                self.reference(expr).unwrap_or_else(|| Err(PlanError::Malformed("unresolved name")))
            }
            ExprKind::Select { operand, field, test_only } => self.select(expr, operand, field, *test_only),
            ExprKind::Call { target, args, .. } => self.call(expr, target.as_deref(), args),
            ExprKind::List(elements) => {
                let mut planned = Vec::with_capacity(elements.len());
                for element in elements {
                    planned.push((self.node(&element.value)?, element.optional));
                }
                Ok(fold_list(planned))
            }
            ExprKind::Map(entries) => {
                let mut planned = Vec::with_capacity(entries.len());
                for entry in entries {
                    let key = self.node(&entry.key)?;
                    let value = self.node(&entry.value)?;
                    planned.push(PlannedEntry { key, value, optional: entry.optional });
                }
                Ok(fold_map(planned))
            }
            ExprKind::Struct { name, .. } => Err(PlanError::UnknownType(name.clone())),
            ExprKind::Comprehension(fold) => self.fold(fold),
        }
    }

    /// Plans a node that the checker resolved to a variable or type name. Returns `None` for other nodes.
    fn reference(&self, expr: &Expr) -> Option<Planned> {
        match self.checked.references.get(expr.id)?.as_ref()? {
            Reference::Variable(name) if matches!(self.checked.types.get(expr.id), Some(Type::Type(_))) => {
                // Upstream treats a variable that holds a type as a type name.
                Some(Err(PlanError::UndefinedType(name.clone())))
            }
            Reference::Variable(name) => {
                let slot =
                    self.scopes.iter().rev().find(|(variable, _)| variable == name).map(|(_, slot)| *slot);
                let base = slot.map_or_else(|| Base::Global(name.clone()), Base::Variable);
                Some(Ok(Node::Attribute(Box::new(Attribute::new(base)))))
            }
            Reference::TypeName(name) => Some(Ok(Node::Constant(Value::Type(name.as_str().into())))),
            Reference::Function { .. } => None,
        }
    }

    fn select(&mut self, expr: &Expr, operand: &Expr, field: &str, test_only: bool) -> Planned {
        if let Some(reference) = self.reference(expr) {
            return reference;
        }
        let mut attribute = Attribute::from_node(self.node(operand)?);
        let key = QualifierKey::Constant(Value::string(field));
        attribute.qualify(Qualifier { key, optional: false, test_only });
        attribute.test_only |= test_only;
        Ok(Node::Attribute(Box::new(attribute)))
    }

    fn index(&mut self, operand: &Expr, index: &Expr, optional: bool) -> Planned {
        let mut attribute = Attribute::from_node(self.node(operand)?);
        let key = match self.node(index)? {
            Node::Constant(value) => {
                if !can_select(&value) {
                    return Err(PlanError::Qualifier(go_type(&value)));
                }
                QualifierKey::Constant(value)
            }
            Node::Attribute(index) => QualifierKey::Attribute(Arc::from(index)),
            other => QualifierKey::Value(Arc::new(other)),
        };
        attribute.qualify(Qualifier { key, optional, test_only: false });
        Ok(Node::Attribute(Box::new(attribute)))
    }

    fn pair(&mut self, args: &[Expr]) -> Result<Box<[Node; 2]>, PlanError> {
        match args {
            [a, b] => Ok(Box::new([self.node(a)?, self.node(b)?])),
            _ => Err(PlanError::Malformed("wrong number of arguments")),
        }
    }

    fn call(&mut self, expr: &Expr, target: Option<&Expr>, args: &[Expr]) -> Planned {
        let Some(Some(Reference::Function { name, overloads, qualified })) =
            self.checked.references.get(expr.id)
        else {
            return Err(PlanError::Malformed("unresolved function"));
        };
        let name = name.clone();
        let overloads = overloads.clone();
        let qualified = *qualified;

        match (name.as_str(), args) {
            (operator::AND, _) => return Ok(Node::And(self.pair(args)?)),
            (operator::OR, _) => return Ok(Node::Or(self.pair(args)?)),
            (operator::CONDITIONAL, [condition, if_true, if_false]) => {
                let condition = self.node(condition)?;
                let if_true = Attribute::from_node(self.node(if_true)?);
                let if_false = Attribute::from_node(self.node(if_false)?);
                let base = Base::Conditional(Box::new(Conditional { condition, if_true, if_false }));
                return Ok(Node::Attribute(Box::new(Attribute::new(base))));
            }
            (operator::INDEX, [operand, index]) => return self.index(operand, index, false),
            (operator::OPTIONAL_INDEX | operator::OPTIONAL_SELECT, [operand, index]) => {
                return self.index(operand, index, true);
            }
            _ => {}
        }

        // The target of a qualified function is its namespace, not an argument.
        let receiver = if qualified { None } else { target };
        let nodes =
            receiver.into_iter().chain(args).map(|arg| self.node(arg)).collect::<Result<Vec<_>, _>>()?;

        let overload = match overloads.as_slice() {
            [one] => Some(*one),
            _ => None,
        };
        self.planned_call(name, overload, nodes)
    }

    fn planned_call(&mut self, name: String, overload: Option<&'static str>, args: Vec<Node>) -> Planned {
        match (name.as_str(), overload) {
            ("or", None | Some("optional_or_optional")) if args.len() == 2 => {
                return Ok(Node::OptionalOr(exactly_two(args)?));
            }
            ("orValue", None | Some("optional_orValue_value")) if args.len() == 2 => {
                return Ok(Node::OptionalOrValue(exactly_two(args)?));
            }
            (operator::IN, Some("in_list")) => {
                if let Some(Node::Constant(Value::List(list))) = args.last() {
                    if list.len() == 0 {
                        return Ok(Node::Constant(Value::Bool(false)));
                    }
                    if list.iter().all(|element| can_select(&element)) {
                        let [value, Node::Constant(list)] = *exactly_two(args)? else {
                            return Err(PlanError::Malformed("unexpected list"));
                        };
                        return Ok(Node::InSet(Box::new(value), list));
                    }
                }
            }
            (operator::ADD | operator::MAP_INSERT, _) => {
                if let Some(slot) = args.first().and_then(|arg| self.owned_slot(arg)) {
                    let mut rest = args.into_iter().skip(1);
                    if name == operator::MAP_INSERT {
                        return Ok(Node::Insert(slot, rest.collect()));
                    }
                    return match rest.next() {
                        Some(added) => Ok(Node::Append(slot, Box::new(added))),
                        None => Err(PlanError::Malformed("wrong number of arguments")),
                    };
                }
            }
            _ => {}
        }

        self.plain_call(name, overload, args)
    }

    fn plain_call(&self, name: String, overload: Option<&'static str>, args: Vec<Node>) -> Planned {
        if matches!(name.as_str(), "matches" | "find" | "findAll")
            && let Some(Node::Constant(Value::String(pattern))) = args.get(1)
        {
            let regex = Regex::new(pattern)?;
            let call =
                Call { function: name, overload, args, dispatch: Dispatch::Regex(regex), stops_early: true };
            return Ok(Node::Call(Box::new(call)));
        }

        let overloads: &'static [Overload] =
            FUNCTIONS.get(name.as_str()).map(Vec::as_slice).unwrap_or_default();
        let only_overload = match overloads {
            [only] => Some(only),
            _ => None,
        };
        let resolved =
            overload.and_then(|id| overloads.iter().find(|overload| overload.id == id)).or(only_overload);

        let (dispatch, stops_early) = if name == operator::NOT_STRICTLY_FALSE {
            (Dispatch::NotStrictlyFalse, false)
        } else if let Some(native) = functions::singleton(&name) {
            (Dispatch::Singleton(native), args.len() > 2)
        } else if let Some(overload) = resolved {
            let native = functions::native(overload.id);
            let guards = !matches!(name.as_str(), "contains" | "startsWith" | "endsWith" | "flatten");
            let early = args.len() > 2 || matches!(name.as_str(), "format" | operator::MAP_INSERT);
            (Dispatch::One { overload, native, guards }, early)
        } else {
            (Dispatch::Any(overloads), true)
        };

        let call = Call { function: name, overload, args, dispatch, stops_early };
        if is_conversion(&call.function)
            && let [Node::Constant(arg)] = call.args.as_slice()
        {
            return Ok(Node::Constant(invoke(&call, std::slice::from_ref(arg))?));
        }
        Ok(Node::Call(Box::new(call)))
    }

    /// Returns the node's slot if it is an accumulator that may be modified in place.
    fn owned_slot(&self, node: &Node) -> Option<Slot> {
        match node {
            Node::Attribute(attribute) if attribute.qualifiers.is_empty() => match attribute.base {
                Base::Variable(slot) => self.owned.contains(&slot).then_some(slot),
                _ => None,
            },
            _ => None,
        }
    }

    fn slot(&mut self) -> Slot {
        self.inits.push(None);
        self.inits.len() - 1
    }

    fn fold(&mut self, fold: &Comprehension) -> Planned {
        let init = self.node(&fold.init)?;
        let range = self.node(&fold.range)?;

        let accumulator = self.slot();
        let variable = self.slot();
        let second_variable = fold.second_variable.as_ref().map(|_| self.slot());

        let is_hidden = fold.accumulator.starts_with('@');
        let starts_empty = matches!(&init, Node::Constant(Value::List(list)) if list.len() == 0)
            || matches!(&init, Node::Constant(Value::Map(map)) if map.len() == 0);
        if let Some(slot) = self.inits.get_mut(accumulator) {
            *slot = Some(init);
        }
        if is_hidden && starts_empty {
            self.owned.insert(accumulator);
        }

        let outer = self.scopes.len();
        self.scopes.push((fold.accumulator.clone(), accumulator));
        self.scopes.push((fold.variable.clone(), variable));
        if let Some(name) = &fold.second_variable
            && let Some(slot) = second_variable
        {
            self.scopes.push((name.clone(), slot));
        }
        let condition = self.node(&fold.condition)?;
        let step = self.node(&fold.step)?;

        // The result can refer to the accumulator, but not to the loop variables.
        self.scopes.truncate(outer + 1);
        let result = self.node(&fold.result)?;
        self.scopes.truncate(outer);

        let fold = Fold { range, accumulator, variable, second_variable, condition, step, result };
        Ok(Node::Fold(Box::new(fold)))
    }
}

fn exactly_two(args: Vec<Node>) -> Result<Box<[Node; 2]>, PlanError> {
    <[Node; 2]>::try_from(args).map(Box::new).map_err(|_| PlanError::Malformed("wrong number of arguments"))
}

pub(super) fn constant(literal: &Literal) -> Value {
    match literal {
        Literal::Null => Value::Null,
        Literal::Bool(value) => Value::Bool(*value),
        Literal::Int(value) => Value::Int(*value),
        Literal::Uint(value) => Value::Uint(*value),
        Literal::Double(value) => Value::Double(*value),
        Literal::String(value) => Value::String(value.clone()),
        Literal::Bytes(value) => Value::Bytes(value.clone()),
    }
}

fn fold_list(elements: Vec<(Node, bool)>) -> Node {
    let constants: Option<Vec<Value>> = elements
        .iter()
        .map(|(node, optional)| match node {
            Node::Constant(value) if !optional => Some(value.clone()),
            _ => None,
        })
        .collect();
    constants.map_or(Node::List(elements), |values| Node::Constant(Value::list(values)))
}

fn fold_map(entries: Vec<PlannedEntry>) -> Node {
    let mut folded = Entries::default();
    for PlannedEntry { key, value, optional } in &entries {
        match (key, value) {
            (Node::Constant(key), Node::Constant(value)) if !optional => {
                folded.put(key.clone(), value.clone())
            }
            _ => return Node::Map(entries),
        }
    }
    Node::Constant(Value::Map(Map::new(folded)))
}

/// Returns whether a value can be a key, an index or a member of a set.
pub(super) fn can_select(key: &Value) -> bool {
    matches!(key, Value::Bool(_) | Value::Int(_) | Value::Uint(_) | Value::Double(_) | Value::String(_))
}

fn is_conversion(function: &str) -> bool {
    matches!(
        function,
        "bool" | "bytes" | "double" | "duration" | "dyn" | "int" | "string" | "timestamp" | "type" | "uint"
    )
}

/// Calls a function with evaluated arguments.
pub(super) fn invoke(call: &Call, args: &[Value]) -> Result<Value, Fault> {
    match &call.dispatch {
        Dispatch::Singleton(native) => native(args),
        Dispatch::NotStrictlyFalse => Ok(match args {
            [Value::Bool(value)] => Value::Bool(*value),
            _ => Value::Bool(true),
        }),
        Dispatch::Regex(regex) => functions::with_regex(&call.function, regex, args),
        Dispatch::One { overload, native, guards } => match native {
            Some(native) if !guards || functions::fits(overload, args) => native(args),
            _ => Err(no_such_overload(&call.function, args)),
        },
        Dispatch::Any(overloads) => {
            let fitting = overloads.iter().filter(|overload| functions::fits(overload, args));
            match fitting.filter_map(|overload| functions::native(overload.id)).next() {
                Some(native) => native(args),
                None => Err(no_such_overload(&call.function, args)),
            }
        }
    }
}

fn no_such_overload(function: &str, args: &[Value]) -> Fault {
    let types: Vec<&str> = args.iter().map(Value::type_name).collect();
    Fault::new(format!("no such overload: {function}({})", types.join(", ")))
}
