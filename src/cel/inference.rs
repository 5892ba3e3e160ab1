//! Gradual typing: which types are consistent with each other, and what an overload returns for given arguments.
//!
//! `dyn` is consistent with every type ("Gradual Type Checking" in the CEL language definition). Some expressions,
//! such as `[]` and `optional.none()`, leave part of their type open. That part is a [`Type::Var`], and its *bound* is
//! the most general type that it has been used as so far.

use std::collections::BTreeMap;

use super::declarations::Overload;
use super::stack::with_stack;
use super::types::Type;

// DIVERGES: kube-scheduler lets the type of an expression in a device selector grow without limit; here a type with more
// than 2,000 parts is a compile error. Each nested `cel.bind` can double the size.
const MAX_TYPE_PARTS: usize = 2_000;

/// How a type compares with the type that is already known for the same position.
///
/// The order matters: a parameterized type fits as well as its worst parameter.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Fit {
    /// The types are inconsistent.
    Conflict,
    /// The types are consistent, but the new one is more specific in some part.
    Consistent,
    /// The new type is at least as general in every part.
    Covers,
}

/// The type variables of one expression.
#[derive(Default)]
pub(super) struct Inference {
    /// Indexed by the number of the variable; `None` while it is unconstrained.
    bounds: Vec<Option<Type>>,
}

impl Inference {
    /// Creates an unconstrained variable.
    pub(super) fn variable(&mut self) -> Type {
        self.bounds.push(None);
        Type::Var(self.bounds.len() - 1)
    }

    /// Compares two types. Unless they conflict, the variables in them are constrained accordingly.
    pub(super) fn compare(&mut self, existing: &Type, new: &Type) -> Fit {
        let mut attempt = Attempt::new(self);
        let fit = attempt.fit(existing, new);
        if fit != Fit::Conflict {
            self.commit(attempt.bounds);
        }
        fit
    }

    /// Returns the result type of `overload` for these arguments, or `None` if it does not accept them.
    pub(super) fn call(&mut self, overload: &Overload, args: &[Type]) -> Option<Type> {
        // Error messages show variables by number, and every candidate overload advances the numbering.
        let unconstrained = overload.parameters.iter().map(|name| (*name, self.variable())).collect();
        let mut attempt = Attempt { unconstrained, ..Attempt::new(self) };
        if overload.args.len() != args.len()
            || !overload.args.iter().zip(args).all(|(declared, arg)| attempt.accepts(declared, arg))
        {
            return None;
        }
        let result = attempt.instantiate(&overload.result);
        self.commit(attempt.bounds);
        Some(self.current(&result))
    }

    /// Replaces the constrained variables in a type by their bounds.
    pub(super) fn current(&self, ty: &Type) -> Type {
        ty.replace(&mut |part| match part {
            Type::Var(number) => self.bound(*number).map(|bound| self.current(bound)),
            _ => None,
        })
    }

    /// Replaces all variables in a type: unconstrained ones are `dyn`.
    pub(super) fn closed(&self, ty: &Type) -> Type {
        self.current(ty)
            .replace(&mut |part| matches!(part, Type::Var(_) | Type::Param(_)).then_some(Type::Dyn))
    }

    /// Returns whether a type, with its variables replaced, has more than [`MAX_TYPE_PARTS`] parts.
    pub(super) fn is_too_large(&self, ty: &Type) -> bool {
        let mut unvisited = vec![ty];
        for _ in 0..=MAX_TYPE_PARTS {
            match unvisited.pop() {
                None => return false,
                Some(Type::Var(number)) => unvisited.extend(self.bound(*number)),
                Some(part) => unvisited.extend(part.parameters()),
            }
        }
        true
    }

    fn bound(&self, number: usize) -> Option<&Type> {
        self.bounds.get(number)?.as_ref()
    }

    fn commit(&mut self, bounds: BTreeMap<usize, Type>) {
        for (number, bound) in bounds {
            if let Some(slot) = self.bounds.get_mut(number) {
                *slot = Some(bound);
            }
        }
    }
}

/// A comparison in progress. It has no effect until its bounds are committed.
struct Attempt<'a> {
    committed: &'a Inference,
    /// New and widened bounds, by variable.
    bounds: BTreeMap<usize, Type>,
    /// The most general argument for each type parameter of the overload.
    parameters: BTreeMap<char, Type>,
    /// For each type parameter, the variable that stands in for it if no argument determines it.
    unconstrained: BTreeMap<char, Type>,
}

impl<'a> Attempt<'a> {
    fn new(committed: &'a Inference) -> Self {
        Self {
            committed,
            bounds: BTreeMap::new(),
            parameters: BTreeMap::new(),
            unconstrained: BTreeMap::new(),
        }
    }

    /// Fills in the type parameters of a declared type.
    fn instantiate(&mut self, declared: &Type) -> Type {
        declared.replace(&mut |part| {
            let Type::Param(name) = part else { return None };
            let variable = self.unconstrained.get(name)?;
            Some(self.parameters.entry(*name).or_insert_with(|| variable.clone()).clone())
        })
    }

    fn bound(&self, number: usize) -> Option<&Type> {
        self.bounds.get(&number).or_else(|| self.committed.bound(number))
    }

    /// Of variables that were compared with each other, returns the one that holds their common bound.
    fn representative(&self, ty: &Type) -> Type {
        let mut ty = ty;
        while let Type::Var(number) = ty
            && let Some(linked @ Type::Var(_)) = self.bound(*number)
        {
            ty = linked;
        }
        ty.clone()
    }

    /// Matches an argument against its declared type, and records what it implies for the type parameters.
    fn accepts(&mut self, declared: &Type, arg: &Type) -> bool {
        let arg = self.representative(arg);
        let fit = match (declared, &arg) {
            (Type::Param(name), _) => {
                let earlier = self.parameters.get(name).cloned();
                let fit = earlier.map_or(Fit::Covers, |earlier| self.fit(&earlier, &arg));
                if fit == Fit::Covers {
                    self.parameters.insert(*name, arg.clone());
                }
                fit
            }
            (_, Type::Var(number)) => {
                let declared = self.instantiate(declared);
                self.constrain(*number, &declared)
            }
            _ if declared.has_same_constructor(&arg) => {
                let mut pairs = declared.parameters().into_iter().zip(arg.parameters());
                return pairs.all(|(declared, arg)| self.accepts(declared, arg));
            }
            _ => self.fit(declared, &arg),
        };
        fit != Fit::Conflict
    }

    fn fit(&mut self, existing: &Type, new: &Type) -> Fit {
        with_stack(|| match (&self.representative(existing), &self.representative(new)) {
            (existing, new) if existing == new => Fit::Covers,
            (Type::Var(number), new @ (Type::Var(_) | Type::Dyn | Type::Any)) => self.constrain(*number, new),
            (Type::Var(number), new) => self.constrain(*number, new).min(Fit::Consistent),
            (existing, Type::Var(number)) => self.constrain(*number, existing),
            (_, Type::Dyn | Type::Any) => Fit::Covers,
            // An error has been reported where it arose; it causes no further ones.
            (Type::Dyn | Type::Any | Type::Error, _) | (_, Type::Error) => Fit::Consistent,
            (Type::Null, other) | (other, Type::Null) if other.is_nullable() => Fit::Consistent,
            // All types are values of the same type, `type`.
            (Type::Type(_), Type::Type(_)) => Fit::Covers,
            (existing, new) if existing.has_same_constructor(new) => {
                let pairs = existing.parameters().into_iter().zip(new.parameters());
                pairs.map(|(existing, new)| self.fit(existing, new)).min().unwrap_or(Fit::Covers)
            }
            _ => Fit::Conflict,
        })
    }

    /// Records that a variable is used as `used_as`.
    fn constrain(&mut self, number: usize, used_as: &Type) -> Fit {
        let bound = self.bound(number).cloned();
        let fit = bound.as_ref().map_or(Fit::Covers, |bound| self.fit(bound, used_as));
        match (fit, self.occurs(number, used_as)) {
            (Fit::Conflict, _) => return Fit::Conflict,
            // No finite type is a list of itself.
            (_, true) if bound.is_none() => return Fit::Conflict,
            (Fit::Covers, false) => {
                self.bounds.insert(number, used_as.clone());
            }
            _ => {}
        }
        Fit::Covers
    }

    fn occurs(&self, number: usize, within: &Type) -> bool {
        with_stack(|| match within {
            Type::Var(other) => {
                *other == number || self.bound(*other).is_some_and(|bound| self.occurs(number, bound))
            }
            _ => within.parameters().into_iter().any(|parameter| self.occurs(number, parameter)),
        })
    }
}
