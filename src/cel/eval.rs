//! Evaluates a plan with the values of its variables.
//!
//! Results, errors and the cost of every step are the same as in cel-go.

use super::cost;
use super::map::{Entries, Map};
use super::plan::{
    Attribute, Base, Call, Fold, Node, Plan, PlannedEntry, Qualifier, QualifierKey, Slot, can_select, invoke,
};
use super::stack::with_stack;
use super::surcharge::surcharge;
use super::text::{go_type, go_value};
use super::value::{Fatal, Fault, List, Outcome, Value};
use super::variables::Data;

/// What an evaluation may cost.
#[derive(Clone, Copy)]
pub(super) struct Budget {
    pub(super) limit: u64,
    /// Whether calls also pay their [`surcharge`].
    pub(super) has_surcharges: bool,
}

/// Evaluates a plan and returns the result and its cost.
pub(super) fn evaluate(plan: &Plan, globals: &[(&str, Data)], budget: Budget) -> (Outcome, u64) {
    let mut evaluator = Evaluator { plan, globals, slots: vec![None; plan.inits.len()], cost: 0, budget };
    let outcome = evaluator.eval(&plan.root);
    (outcome, evaluator.cost)
}

struct Evaluator<'p> {
    plan: &'p Plan,
    globals: &'p [(&'p str, Data)],
    slots: Vec<Option<Outcome>>,
    cost: u64,
    budget: Budget,
}

impl Evaluator<'_> {
    fn charge(&mut self, cost: u64) -> Result<(), Fault> {
        self.cost = self.cost.saturating_add(cost);
        if self.cost > self.budget.limit { Err(Fault::Fatal(Fatal::CostLimit)) } else { Ok(()) }
    }

    fn eval(&mut self, node: &Node) -> Outcome {
        if let Node::Constant(value) = node {
            return Ok(value.clone());
        }
        with_stack(|| self.eval_node(node))
    }

    fn eval_node(&mut self, node: &Node) -> Outcome {
        match node {
            Node::Constant(value) => Ok(value.clone()),
            Node::Attribute(attribute) => self.attribute(attribute),
            Node::And(terms) => self.logical(terms, false),
            Node::Or(terms) => self.logical(terms, true),
            Node::Call(call) => self.call(call),
            Node::InSet(value, list) => self.in_set(value, list),
            Node::List(elements) => self.list(elements),
            Node::Map(entries) => self.map(entries),
            Node::Fold(fold) => self.fold(fold),
            Node::OptionalOr(terms) => self.optional_or(terms, false),
            Node::OptionalOrValue(terms) => self.optional_or(terms, true),
            Node::Append(slot, added) => self.append(*slot, added),
            Node::Insert(slot, args) => self.insert(*slot, args),
        }
    }

    /// Evaluates `&&` (`decisive` is false) or `||` (`decisive` is true). A decisive operand overrides an
    /// error in the other.
    fn logical(&mut self, terms: &[Node; 2], decisive: bool) -> Outcome {
        let mut fault = None;
        for term in terms {
            match self.eval(term) {
                Ok(Value::Bool(value)) if value == decisive => return Ok(Value::Bool(decisive)),
                Ok(Value::Bool(_)) => {}
                Ok(_) => fault = fault.or_else(|| Some(Fault::no_overload())),
                Err(fatal @ Fault::Fatal(_)) => return Err(fatal),
                Err(error) => fault = fault.or(Some(error)),
            }
        }
        fault.map_or(Ok(Value::Bool(!decisive)), Err)
    }

    fn optional_or(&mut self, terms: &[Node; 2], unwrap: bool) -> Outcome {
        let [first, second] = terms;
        match self.eval(first)? {
            Value::Optional(None) => self.eval(second),
            Value::Optional(Some(value)) if unwrap => Ok((*value).clone()),
            other => Ok(other),
        }
    }

    fn in_set(&mut self, value: &Node, list: &Value) -> Outcome {
        let value = self.eval(value)?;
        if matches!(value, Value::Semver(_) | Value::Bytes(_) | Value::Format(_)) {
            return Err(Fault::Fatal(Fatal::Unhashable(go_type(&value))));
        }
        Ok(Value::Bool(matches!(list, Value::List(list) if list.contains(&value))))
    }

    fn list(&mut self, elements: &[(Node, bool)]) -> Outcome {
        let mut fault = None;
        let mut values = Vec::with_capacity(elements.len());
        for (node, optional) in elements {
            match self.eval(node) {
                Err(fatal @ Fault::Fatal(_)) => return Err(fatal),
                Err(error) => fault = Some(error),
                Ok(Value::Optional(value)) if *optional => values.extend(value.map(|v| (*v).clone())),
                Ok(value) if *optional => {
                    let text = go_value(&value);
                    fault = Some(Fault::new(format!(
                        "cannot initialize optional list element from non-optional value {text}"
                    )));
                }
                Ok(value) => values.push(value),
            }
            if fault.is_some() {
                break;
            }
        }

        self.charge(cost::LIST_CREATE)?;
        match fault {
            Some(fault) => Err(fault),
            None => Ok(Value::list(values)),
        }
    }

    fn map(&mut self, entries: &[PlannedEntry]) -> Outcome {
        let mut built = Entries::default();
        let result = entries
            .iter()
            .try_for_each(|entry| self.entry(&mut built, &entry.key, &entry.value, entry.optional));
        if !matches!(result, Err(Fault::Fatal(_))) {
            self.charge(cost::MAP_CREATE)?;
        }
        result.map(|()| Value::Map(Map::new(built)))
    }

    fn entry(&mut self, built: &mut Entries, key: &Node, value: &Node, optional: bool) -> Result<(), Fault> {
        let key = self.eval(key)?;
        let value = self.eval(value)?;
        match value {
            Value::Optional(Some(value)) if optional => built.put(key, (*value).clone()),
            Value::Optional(None) if optional => built.remove(&key),
            value if optional => {
                let key = go_value(&key);
                let value = go_value(&value);
                return Err(Fault::new(format!(
                    "cannot initialize optional entry '{key}' from non-optional value {value}"
                )));
            }
            value => built.put(key, value),
        }
        Ok(())
    }

    fn call(&mut self, call: &Call) -> Outcome {
        let mut args = Vec::with_capacity(call.args.len());
        let mut fault = None;
        let strict = !matches!(call.dispatch, super::plan::Dispatch::NotStrictlyFalse);
        for (index, arg) in call.args.iter().enumerate() {
            match self.eval(arg) {
                Ok(value) => args.push(value),
                Err(fatal @ Fault::Fatal(_)) => return Err(fatal),
                Err(error) => {
                    if strict {
                        // A call whose arguments were not all evaluated costs nothing.
                        if call.stops_early && index + 1 < call.args.len() {
                            return Err(error);
                        }
                        fault = fault.or(Some(error));
                    }
                    // The placeholder has the same cost size as an error.
                    args.push(Value::Null);
                }
            }
        }

        if call.overload == Some("list_distinct") {
            self.require_list(&args, fault.is_some())?;
        }
        // The cost of a call is computed from its arguments, even if one of them has failed.
        if cost::is_too_large(&call.function, &args) {
            return Err(Fault::Fatal(Fatal::CostLimit));
        }
        if self.budget.has_surcharges {
            self.charge(surcharge(call, &args, self.budget.limit))?;
        }

        let outcome = match fault {
            Some(fault) => Err(fault),
            None => invoke(call, &args),
        };
        self.charge(cost::call_cost(&call.function, call.overload, &args, &outcome))?;
        outcome
    }

    /// Fails where upstream's cost tracker would treat a non-list value as a list.
    fn require_list(&self, args: &[Value], failed: bool) -> Result<(), Fault> {
        let not_a_list = |type_name, method| Err(Fault::Fatal(Fatal::NotAList(type_name, method)));
        match args.first() {
            _ if failed => not_a_list("*types.Err", "Add"),
            Some(Value::List(_)) | None => Ok(()),
            Some(value) => {
                let has_add = super::functions::has_add(value);
                not_a_list(go_type(value), if has_add { "Contains" } else { "Add" })
            }
        }
    }

    /// Returns the value of a variable, initializing it on first use.
    fn read(&mut self, slot: Slot) -> Outcome {
        if let Some(Some(outcome)) = self.slots.get(slot) {
            return outcome.clone();
        }
        let outcome = match self.plan.inits.get(slot) {
            Some(Some(init)) => self.eval(init),
            _ => Err(Fault::new("no such attribute(s)")),
        };
        if matches!(outcome, Err(Fault::Fatal(_))) {
            return outcome;
        }
        self.write(slot, Some(outcome.clone()));
        outcome
    }

    fn write(&mut self, slot: Slot, outcome: Option<Outcome>) {
        if let Some(stored) = self.slots.get_mut(slot) {
            *stored = outcome;
        }
    }

    fn take(&mut self, slot: Slot) -> Outcome {
        // Ensure that the slot is initialized.
        self.read(slot)?;
        self.slots.get_mut(slot).and_then(Option::take).unwrap_or_else(|| Err(Fault::no_overload()))
    }

    fn append(&mut self, slot: Slot, added: &Node) -> Outcome {
        let initialized = self.read(slot).map(|_| ());
        self.charge(1)?;

        let added = self.eval(added);
        if matches!(added, Err(Fault::Fatal(_))) {
            return added;
        }
        self.charge(1)?;

        initialized?;
        match (added?, self.take(slot)?) {
            (Value::List(added), Value::List(list)) => {
                if list.len().saturating_add(added.len()) > cost::MAX_ELEMENTS {
                    return Err(Fault::Fatal(Fatal::CostLimit));
                }
                Ok(Value::List(list.extend(&added)))
            }
            _ => Err(Fault::no_overload()),
        }
    }

    fn insert(&mut self, slot: Slot, args: &[Node]) -> Outcome {
        let initialized = self.read(slot).map(|_| ());
        self.charge(1)?;
        if args.len() > 1 {
            initialized.clone()?;
        }

        let mut values = Vec::with_capacity(args.len());
        let mut fault = None;
        for (index, arg) in args.iter().enumerate() {
            match self.eval(arg) {
                Ok(value) => values.push(value),
                Err(fatal @ Fault::Fatal(_)) => return Err(fatal),
                Err(error) if index + 1 < args.len() => return Err(error),
                Err(error) => fault = Some(error),
            }
        }

        self.charge(1)?;
        initialized?;
        if let Some(fault) = fault {
            return Err(fault);
        }

        let Value::Map(map) = self.take(slot)? else { return Err(Fault::no_overload()) };
        let added = match values.as_slice() {
            [Value::Map(added)] => added.entries(),
            [key, value] => vec![(key.clone(), value.clone())],
            _ => return Err(Fault::no_overload()),
        };
        map.with_entries(added).map(Value::Map)
    }

    fn fold(&mut self, fold: &Fold) -> Outcome {
        let range = self.eval(&fold.range)?;
        self.write(fold.accumulator, None);

        match (&range, fold.second_variable) {
            (Value::List(list), _) => self.iterate_list(fold, list)?,
            (Value::Map(map), _) => self.iterate_map(fold, map)?,
            (other, Some(_)) => {
                let type_name = go_type(other);
                return Err(Fault::new(format!("unsupported comprehension range type: {type_name}")));
            }
            (other, None) => {
                let type_name = go_type(other);
                return Err(Fault::new(format!("got '{type_name}', expected iterable type")));
            }
        }

        self.eval(&fold.result)
    }

    fn iterate_list(&mut self, fold: &Fold, list: &List) -> Result<(), Fault> {
        for (index, value) in list.iter().enumerate() {
            match fold.second_variable {
                Some(second) => {
                    let index = i64::try_from(index).unwrap_or(i64::MAX);
                    self.write(fold.variable, Some(Ok(Value::Int(index))));
                    self.write(second, Some(Ok(value)));
                }
                None => self.write(fold.variable, Some(Ok(value))),
            }
            if !self.step(fold)? {
                break;
            }
        }
        Ok(())
    }

    fn iterate_map(&mut self, fold: &Fold, map: &Map) -> Result<(), Fault> {
        for key in map.keys() {
            if let Some(second) = fold.second_variable {
                self.write(second, map.find(&key).map(Ok));
            }
            self.write(fold.variable, Some(Ok(key)));
            if !self.step(fold)? {
                break;
            }
        }
        Ok(())
    }

    /// Runs one iteration of a fold. Returns `false` if the loop condition ends it.
    fn step(&mut self, fold: &Fold) -> Result<bool, Fault> {
        match self.eval(&fold.condition) {
            Ok(Value::Bool(false)) => return Ok(false),
            Err(fatal @ Fault::Fatal(_)) => return Err(fatal),
            _ => {}
        }
        let outcome = self.eval(&fold.step);
        if let Err(fatal @ Fault::Fatal(_)) = outcome {
            return Err(fatal);
        }
        self.write(fold.accumulator, Some(outcome));
        Ok(true)
    }

    fn attribute(&mut self, attribute: &Attribute) -> Outcome {
        let outcome = self.resolve(attribute);
        if matches!(outcome, Err(Fault::Fatal(_))) {
            return outcome;
        }
        let conditional = matches!(attribute.base, Base::Conditional(_));
        match (conditional, attribute.test_only) {
            (false, false) => self.charge(1)?,
            (true, true) => self.cost = self.cost.saturating_sub(1),
            _ => {}
        }
        match outcome? {
            Value::Optional(value) if attribute.test_only => Ok(Value::Bool(value.is_some())),
            value => Ok(value),
        }
    }

    /// Evaluates an attribute, charging for its selections but not for the attribute itself.
    fn resolve(&mut self, mut attribute: &Attribute) -> Outcome {
        let root = loop {
            match &attribute.base {
                Base::Global(name) => match self.globals.iter().find(|(other, _)| *other == name.as_str()) {
                    Some((_, data)) => break data.0.clone(),
                    None => return Err(Fault::new("no such attribute(s)")),
                },
                Base::Variable(slot) => break self.read(*slot)?,
                Base::Value(node) => break self.eval(node)?,
                Base::Conditional(conditional) => match self.eval(&conditional.condition)? {
                    Value::Bool(true) => attribute = &conditional.if_true,
                    Value::Bool(false) => attribute = &conditional.if_false,
                    _ => return Err(Fault::no_overload()),
                },
            }
        };
        match attribute.qualifiers.as_slice() {
            [] => Ok(root),
            path => path.iter().try_fold(Selection::new(root), |from, by| self.select(from, by))?.finish(),
        }
    }

    fn select(&mut self, from: Selection, by: &Qualifier) -> Result<Selection, Fault> {
        match from {
            Selection::Required(value) if by.optional => self.select_optional(Ok(value), by),
            Selection::Required(value) => self.select_required(&value, by).map(Selection::Required),
            Selection::Present(outcome) => self.select_optional(outcome, by),
            Selection::Absent => Ok(Selection::Absent),
        }
    }

    /// Selects a field or element that must exist. It costs one unit even if it fails.
    fn select_required(&mut self, from: &Value, by: &Qualifier) -> Outcome {
        let outcome = self.key(by).and_then(|key| match lookup(from, &key, by)? {
            found if by.test_only => Ok(Value::Bool(found.is_some())),
            Some(found) => Ok(found),
            None => {
                let problem =
                    if matches!(from, Value::List(_)) { "index out of bounds" } else { "no such key" };
                Err(Fault::new(format!("{problem}: {}", go_value(&key))))
            }
        });
        if !matches!(outcome, Err(Fault::Fatal(_))) {
            self.charge(1)?;
        }
        outcome
    }

    /// Selects a field or element that may be missing. It costs one unit only if it exists.
    fn select_optional(&mut self, from: Outcome, by: &Qualifier) -> Result<Selection, Fault> {
        let key = self.key(by)?;
        let Some(found) = lookup(&from?, &key, by)? else { return Ok(Selection::Absent) };
        self.charge(1)?;
        Ok(Selection::Present(Ok(if by.test_only { Value::Bool(true) } else { found })))
    }

    /// Evaluates the field name, map key or list index of a qualifier.
    fn key(&mut self, qualifier: &Qualifier) -> Outcome {
        let key = match &qualifier.key {
            QualifierKey::Constant(key) => key.clone(),
            QualifierKey::Attribute(key) => with_stack(|| self.resolve(key))?,
            QualifierKey::Value(key) => self.eval(key)?,
        };
        if can_select(&key) {
            return Ok(key);
        }
        Err(Fault::new(format!("invalid qualifier type: {}", go_type(&key))))
    }
}

/// The intermediate result of a path such as `a.b.?c[d]`. After the first optional step, all steps are optional.
enum Selection {
    /// No step so far was optional.
    Required(Value),
    /// The content of an optional. Failing to unwrap it is an error only once the next key has been evaluated.
    Present(Outcome),
    /// An optional step found nothing. The remaining keys are not evaluated.
    Absent,
}

impl Selection {
    fn new(root: Value) -> Self {
        match root {
            Value::Optional(Some(content)) => Self::Present(content.unwrapped()),
            Value::Optional(None) => Self::Absent,
            other => Self::Required(other),
        }
    }

    fn finish(self) -> Outcome {
        match self {
            Self::Required(value) => Ok(value),
            Self::Present(outcome) => outcome.map(Value::some),
            Self::Absent => Ok(Value::Optional(None)),
        }
    }
}

/// Returns the map entry or list element for `key`. Other values have no entries.
fn lookup(container: &Value, key: &Value, by: &Qualifier) -> Result<Option<Value>, Fault> {
    Ok(match container {
        Value::Map(map @ Map::Object(_)) if by.test_only || by.optional => {
            map.find(key).filter(|field| !field.is_zero())
        }
        Value::Map(map) => map.find(key),
        Value::List(list) => {
            usize::try_from(super::functions::index_of(key)?).ok().and_then(|index| list.get(index))
        }
        _ => None,
    })
}
