//! The type checker: resolves the names in an expression and computes the type of every node.
//!
//! The rules are those of "Name Resolution", "Gradual Type Checking" and "Field Selection" in the CEL language
//! definition. The error messages are kube-scheduler's.

use super::declarations::{FUNCTIONS, Overload, named_type};
use super::inference::{Fit, Inference};
use super::stack::with_stack;
use super::syntax::ast::{Comprehension, Expr, ExprKind, Field, Id, Literal, operator};
use super::syntax::source::{Issue, Position};
use super::types::{DEVICE, Type};
use super::variables::Declarations;

/// What a name in an expression refers to.
#[derive(Clone, Debug)]
pub(super) enum Reference {
    /// A global variable, or one that a macro declares.
    Variable(String),
    /// A type used as a value, by its run-time name.
    TypeName(String),
    Function {
        name: String,
        /// The ids of the overloads that accept the argument types.
        overloads: Vec<&'static str>,
        /// Whether the call's target is a namespace, as in `sets.contains(a, b)`, and not an argument.
        qualified: bool,
    },
}

/// The result of type checking. Both tables are indexed by node id.
#[derive(Debug)]
pub(super) struct Checked {
    pub(super) types: Vec<Type>,
    pub(super) references: Vec<Option<Reference>>,
}

/// Checks an expression and returns all of its type errors, if it has any.
pub(super) fn check(
    root: &Expr,
    positions: &[Position],
    declared: &Declarations,
) -> Result<Checked, Vec<Issue>> {
    let mut checker = Checker {
        declared,
        positions,
        inference: Inference::default(),
        variables: Vec::new(),
        checked: Checked { types: vec![Type::Dyn; positions.len()], references: vec![None; positions.len()] },
        issues: Vec::new(),
    };
    checker.infer(root);

    // A type can still grow after its node was checked, when a variable in it is constrained.
    if checker.checked.types.iter().any(|ty| checker.inference.is_too_large(ty)) {
        checker.report(root.id, &TypeError::TooLarge);
    }

    let Checker { inference, mut checked, issues, .. } = checker;
    if !issues.is_empty() {
        return Err(issues);
    }

    for ty in &mut checked.types {
        *ty = inference.closed(ty);
    }
    Ok(checked)
}

/// Returns `a.b.c` if the expression is an identifier followed by field selections.
fn dotted_name(mut expr: &Expr) -> Option<String> {
    let mut parts = Vec::new();
    while let ExprKind::Select { operand, field, test_only: false } = &expr.kind {
        parts.push(field.as_str());
        expr = operand;
    }
    let ExprKind::Ident(first) = &expr.kind else { return None };
    parts.push(first);
    parts.reverse();
    Some(parts.join("."))
}

/// Removes the dot that marks a name as absolute. Selectors have no container, so it changes nothing.
fn absolute(name: &str) -> &str {
    name.strip_prefix('.').unwrap_or(name)
}

fn literal_type(literal: &Literal) -> Type {
    match literal {
        Literal::Null => Type::Null,
        Literal::Bool(_) => Type::Bool,
        Literal::Int(_) => Type::Int,
        Literal::Uint(_) => Type::Uint,
        Literal::Double(_) => Type::Double,
        Literal::String(_) => Type::String,
        Literal::Bytes(_) => Type::Bytes,
    }
}

/// A type error. It displays as kube-scheduler's message.
#[derive(Debug, thiserror::Error)]
enum TypeError {
    #[error("undeclared reference to '{0}' (in container '')")]
    Undeclared(String),
    #[error("expected type '{expected}' but found '{found}'")]
    Mismatch { expected: Type, found: Type },
    #[error("found no matching overload for '{function}' applied to '{signature}'")]
    NoOverload { function: String, signature: String },
    #[error("type '{0}' does not support field selection")]
    NoFields(Type),
    #[error("unexpected failed resolution of '{0}'")]
    HiddenFields(String),
    #[error("undefined field '{0}'")]
    UndefinedField(String),
    /// Not for `device`, whose message must be kube-scheduler's.
    #[error("undefined field '{field}'; {object} has {}", .fields.join(", "))]
    UndeclaredField { field: String, object: &'static str, fields: Vec<&'static str> },
    #[error("'{0}' is not a type")]
    NotAType(String),
    #[error("'{0}' is not a message type")]
    NotAMessage(String),
    #[error("expected type of field '{field}' is '{expected}' but provided type is '{found}'")]
    FieldMismatch { field: String, expected: Type, found: Type },
    #[error("expression of type '{0}' cannot be range of a comprehension (must be list, map, or dynamic)")]
    NotIterable(Type),
    #[error("the type of the expression is too large")]
    TooLarge,
}

struct Checker<'a> {
    declared: &'a Declarations,
    positions: &'a [Position],
    inference: Inference,
    /// The variables of the enclosing comprehensions, innermost last.
    variables: Vec<(&'a str, Type)>,
    checked: Checked,
    issues: Vec<Issue>,
}

impl<'a> Checker<'a> {
    /// Records an error and returns the type of an erroneous expression.
    fn report(&mut self, id: Id, error: &TypeError) -> Type {
        self.issues
            .push(Issue { position: self.positions.get(id).copied().flatten(), message: error.to_string() });
        Type::Error
    }

    fn refer(&mut self, id: Id, reference: Reference) {
        if let Some(slot) = self.checked.references.get_mut(id) {
            *slot = Some(reference);
        }
    }

    /// Computes and records the type of a node.
    fn infer(&mut self, expr: &'a Expr) -> Type {
        let ty = with_stack(|| self.apply_rule(expr));
        let ty = ty
            .and_then(|ty| if self.inference.is_too_large(&ty) { Err(TypeError::TooLarge) } else { Ok(ty) });
        let ty = ty.unwrap_or_else(|error| self.report(expr.id, &error));
        if let Some(slot) = self.checked.types.get_mut(expr.id) {
            slot.clone_from(&ty);
        }
        ty
    }

    fn apply_rule(&mut self, expr: &'a Expr) -> Result<Type, TypeError> {
        // The longest name that resolves wins over field selection.
        if let Some((reference, ty)) = dotted_name(expr).and_then(|name| self.resolve(absolute(&name))) {
            self.refer(expr.id, reference);
            return Ok(ty);
        }

        Ok(match &expr.kind {
            ExprKind::Broken => Type::Error,
            ExprKind::Literal(literal) => literal_type(literal),
            ExprKind::Ident(name) => return Err(TypeError::Undeclared(name.clone())),
            ExprKind::Select { operand, field, test_only } => {
                let (ty, optional) = self.selection(expr.id, operand, field);
                match (test_only, optional) {
                    (true, _) => Type::Bool,
                    (false, true) => Type::optional(ty),
                    (false, false) => ty,
                }
            }
            ExprKind::Call { target, function, args } => {
                self.call(expr.id, target.as_deref(), function, args)?
            }
            ExprKind::List(elements) => {
                let mut common = None;
                for element in elements {
                    self.add_item(&mut common, &element.value, element.optional);
                }
                Type::list(common.unwrap_or_else(|| self.inference.variable()))
            }
            ExprKind::Map(entries) => {
                let mut keys = None;
                let mut values = None;
                for entry in entries {
                    self.add_item(&mut keys, &entry.key, false);
                    self.add_item(&mut values, &entry.value, entry.optional);
                }
                let [key, value] = [keys, values].map(|ty| ty.unwrap_or_else(|| self.inference.variable()));
                Type::map(key, value)
            }
            ExprKind::Struct { name, fields } => self.message(expr.id, name, fields)?,
            ExprKind::Comprehension(fold) => self.comprehension(fold),
        })
    }

    /// Looks up a variable or a type name.
    fn resolve(&self, name: &str) -> Option<(Reference, Type)> {
        let local = self.variables.iter().rfind(|(variable, _)| *variable == name);
        if let Some(ty) = local.map(|(_, ty)| ty.clone()).or_else(|| self.declared.variable(name)) {
            return Some((Reference::Variable(name.to_owned()), ty));
        }
        let named = named_type(name)?;
        Some((Reference::TypeName(name.to_owned()), Type::Type(Some(named.into()))))
    }

    /// Reports an error unless `found` is consistent with `expected`, and returns whether it is.
    fn require(&mut self, id: Id, expected: Type, found: Type) -> bool {
        let consistent = self.inference.compare(&found, &expected) != Fit::Conflict;
        if !consistent {
            self.report(id, &TypeError::Mismatch { expected, found });
        }
        consistent
    }

    /// Returns the type of a field, and whether the operand is an optional.
    fn selection(&mut self, id: Id, operand: &'a Expr, field: &str) -> (Type, bool) {
        let operand = self.infer(operand);
        let (container, optional) = self.inference.current(&operand).unwrap_optional();

        let ty = match container {
            Type::Map(..) | Type::Struct(_) => {
                self.field(&container, field).unwrap_or_else(|error| self.report(id, &error))
            }
            // A map and a message would both do, so nothing more specific can be inferred.
            Type::Dyn | Type::Any | Type::Error | Type::Var(_) => {
                self.inference.compare(&container, &Type::Dyn);
                Type::Dyn
            }
            other => {
                self.report(id, &TypeError::NoFields(other));
                Type::Dyn
            }
        };
        (ty, optional)
    }

    fn field(&self, container: &Type, field: &str) -> Result<Type, TypeError> {
        if let Type::Struct(object) = *container
            && let Some(fields) = self.declared.fields(object)
        {
            let found = fields.iter().find(|(name, _)| *name == field).map(|(_, ty)| ty.clone());
            return found.ok_or_else(|| match object {
                DEVICE => TypeError::UndefinedField(field.to_owned()),
                _ => {
                    let fields = fields.iter().map(|(name, _)| *name).collect();
                    TypeError::UndeclaredField { field: field.to_owned(), object, fields }
                }
            });
        }

        match container {
            Type::Map(_, value) => Ok(Type::clone(value)),
            Type::Struct(_) | Type::Opaque(..) | Type::Type(_) => {
                Err(TypeError::HiddenFields(container.name()))
            }
            _ => Err(TypeError::UndefinedField(field.to_owned())),
        }
    }

    /// Returns the type that an item of a literal contributes. An item marked `?` contributes its content.
    fn item(&mut self, value: &'a Expr, optional: bool) -> Type {
        let ty = self.infer(value);
        if !optional {
            return ty;
        }
        let (content, is_optional) = ty.unwrap_optional();
        if !is_optional && !ty.is_dyn() {
            self.report(value.id, &TypeError::Mismatch { expected: Type::optional(ty.clone()), found: ty });
        }
        content
    }

    /// Extends the common type of a literal's items to one more item. Conflicting items make it `dyn`.
    fn add_item(&mut self, common: &mut Option<Type>, value: &'a Expr, optional: bool) {
        let item = self.item(value, optional);
        match common.as_ref().map(|common| self.inference.compare(&item, common)) {
            None | Some(Fit::Consistent) => *common = Some(item),
            Some(Fit::Conflict) => *common = Some(Type::Dyn),
            Some(Fit::Covers) => {}
        }
    }

    fn message(&mut self, id: Id, name: &str, fields: &'a [Field]) -> Result<Type, TypeError> {
        let message = match self.resolve(absolute(name)) {
            Some((_, Type::Type(Some(named)))) => Type::clone(&named),
            Some((_, other)) => return Err(TypeError::NotAType(other.name())),
            None => return Err(TypeError::Undeclared(name.to_owned())),
        };

        if !matches!(message, Type::Struct(_)) {
            self.report(id, &TypeError::NotAMessage(message.name()));
        }

        for Field { id, name, value, optional } in fields {
            let found = self.item(value, *optional);
            let expected = self.field(&message, name).unwrap_or_else(|error| self.report(*id, &error));
            if self.inference.compare(&found, &expected) == Fit::Conflict {
                self.report(*id, &TypeError::FieldMismatch { field: name.clone(), expected, found });
            }
        }
        Ok(message)
    }

    fn call(
        &mut self,
        id: Id,
        target: Option<&'a Expr>,
        function: &str,
        args: &'a [Expr],
    ) -> Result<Type, TypeError> {
        let namespaced = target
            .and_then(dotted_name)
            .map(|namespace| format!("{namespace}.{function}"))
            .filter(|name| FUNCTIONS.contains_key(absolute(name)));
        let receiver = if namespaced.is_some() { None } else { target };
        let name = absolute(namespaced.as_deref().unwrap_or(function));

        let (result, overloads) = match (name, args) {
            (operator::AND | operator::OR, _) => (self.logical(args), Vec::new()),
            (
                operator::OPTIONAL_SELECT,
                [operand, Expr { kind: ExprKind::Literal(Literal::String(field)), .. }],
            ) => (Type::optional(self.selection(id, operand, field).0), Vec::new()),
            _ => {
                let mut types: Vec<Type> = args.iter().map(|arg| self.infer(arg)).collect();
                if let Some(receiver) = receiver {
                    types.insert(0, self.infer(receiver));
                }

                let declared =
                    FUNCTIONS.get(name).ok_or_else(|| TypeError::Undeclared(function.to_owned()))?;
                self.overloads(declared, receiver.is_some(), &types).ok_or_else(|| TypeError::NoOverload {
                    function: name.to_owned(),
                    signature: self.signature(receiver.is_some(), &types),
                })?
            }
        };

        let reference =
            Reference::Function { name: name.to_owned(), overloads, qualified: namespaced.is_some() };
        self.refer(id, reference);
        Ok(result)
    }

    /// `&&` and `||` report each operand that is not a bool, instead of a missing overload.
    fn logical(&mut self, operands: &'a [Expr]) -> Type {
        let types: Vec<Type> = operands.iter().map(|operand| self.infer(operand)).collect();
        let mut result = Type::Bool;
        for (operand, found) in operands.iter().zip(types) {
            if !self.require(operand.id, Type::Bool, found) {
                result = Type::Error;
            }
        }
        result
    }

    /// Returns the result type of a call and the overloads that accept its arguments, if any does. The choice among
    /// several is made at run time, so the result is `dyn` unless they agree on it.
    fn overloads(
        &mut self,
        declared: &[Overload],
        member: bool,
        args: &[Type],
    ) -> Option<(Type, Vec<&'static str>)> {
        let (results, ids): (Vec<Type>, Vec<&str>) = declared
            .iter()
            .filter(|overload| overload.member == member)
            .filter_map(|overload| Some((self.inference.call(overload, args)?, overload.id)))
            .unzip();
        let result = results.into_iter().reduce(|a, b| if a == b { a } else { Type::Dyn })?;
        Some((result, ids))
    }

    /// Formats argument types as `(a, b)`, or as `a.(b)` for a member call.
    fn signature(&self, member: bool, args: &[Type]) -> String {
        let names: Vec<String> = args.iter().map(|ty| self.inference.closed(ty).to_string()).collect();
        match names.split_first() {
            Some((receiver, rest)) if member => format!("{receiver}.({})", rest.join(", ")),
            _ => format!("({})", names.join(", ")),
        }
    }

    /// Returns the types of a comprehension's first and second variable.
    fn loop_variables(&mut self, fold: &Comprehension, range: &Type) -> (Type, Type) {
        match self.inference.current(range) {
            Type::List(element) if fold.second_variable.is_some() => (Type::Int, Type::clone(&element)),
            Type::List(element) => (Type::clone(&element), Type::Dyn),
            Type::Map(key, value) => (Type::clone(&key), Type::clone(&value)),
            open @ (Type::Dyn | Type::Error | Type::Var(_)) => {
                self.inference.compare(&open, &Type::Dyn);
                (Type::Dyn, Type::Dyn)
            }
            other => {
                self.report(fold.range.id, &TypeError::NotIterable(other));
                (Type::Error, Type::Error)
            }
        }
    }

    fn comprehension(&mut self, fold: &'a Comprehension) -> Type {
        let range = self.infer(&fold.range);
        let accumulator = self.infer(&fold.init);
        let (first, second) = self.loop_variables(fold, &range);

        let outer = self.variables.len();
        self.variables.push((&fold.accumulator, accumulator.clone()));
        self.variables.push((&fold.variable, first));
        if let Some(name) = fold.second_variable.as_deref() {
            self.variables.push((name, second));
        }

        for (part, expected) in [(&fold.condition, Type::Bool), (&fold.step, accumulator)] {
            let found = self.infer(part);
            self.require(part.id, expected, found);
        }

        // The result can refer to the accumulator, but not to the loop variables.
        self.variables.truncate(outer + 1);
        let result = self.infer(&fold.result);
        self.variables.truncate(outer);
        self.inference.current(&result)
    }
}
