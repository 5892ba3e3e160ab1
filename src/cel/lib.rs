//! CEL device selectors, which determine the devices that match a request or a DeviceClass.
//!
//! An expression is compiled once into a [`DeviceSelector`], and then evaluated for each [`Device`]:
//!
//! ```
//! use schedscope_cel::{Attribute, Device, DeviceSelector, Features};
//!
//! let expression = "device.attributes['gpu.example.com'].cores >= 64";
//! let selector = DeviceSelector::compile(expression, Features::default())?;
//!
//! let gpu = |cores| Device::new("gpu.example.com", [("cores", Attribute::Int(cores))], [], None);
//! assert!(selector.matches(&gpu(80))?);
//! assert!(!selector.matches(&gpu(40))?);
//! # Ok::<(), Box<dyn std::error::Error>>(())
//! ```
//!
//! The crate follows `k8s.io/dynamic-resource-allocation/cel` v0.36.3 with cel-go v0.26.0. Type checking, results,
//! errors and costs are the same, and so are error messages except where marked `DIVERGES`.
//!
//! An [`Expression`] is written in the same language, over variables that the caller declares.

mod checker;
mod compile;
mod cost;
mod declarations;
mod device;
mod eval;
mod expression;
mod features;
mod functions;
mod inference;
mod map;
mod plan;
mod quantity_strings;
mod regex;
mod semver;
mod stack;
mod surcharge;
mod syntax;
mod text;
mod time;
mod types;
mod url;
mod validators;
mod value;
mod variables;

#[cfg(test)]
mod tests;

use std::collections::BTreeMap;
use std::fmt;
use std::sync::{Arc, Mutex, PoisonError};

pub use compile::CompileError;
use device::AttributeError;
pub use device::{Attribute, Device};
pub use expression::{Expression, ExpressionError, ResultType, RuntimeError, Scalar, result_literals};
pub use features::Features;
pub use syntax::{token_texts, without_comments};
use value::{Fault, Value};
pub use variables::{Data, Declarations, Shape};

/// The cost limit for evaluating a selector, in CEL cost units (`CELSelectorExpressionMaxCost`).
pub const MAX_COST: u64 = 1_000_000;

/// An error from evaluating a selector. The message is upstream's (the error of `DeviceMatches`) without the
/// prefix "CEL runtime error".
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error(transparent)]
pub struct EvalError(EvalReason);

#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
enum EvalReason {
    #[error(transparent)]
    Attribute(AttributeError),
    #[error(transparent)]
    Fault(Fault),
}

/// Returns why a device selector does not compile with any feature gates, or `None` if it does.
pub fn selector_error(expression: &str) -> Option<String> {
    let error = compile::compile_selector(expression, Features::default()).err()?;
    let all = Features { consumable_capacity: true, list_type_attributes: true };
    compile::compile_selector(expression, all).is_err().then(|| error.to_string())
}

/// A compiled selector. Cheap to clone.
#[derive(Clone)]
pub struct DeviceSelector {
    expression: Arc<str>,
    features: Features,
    plan: Arc<plan::Plan>,
}

impl DeviceSelector {
    /// Parses and type-checks an expression and prepares it for evaluation.
    ///
    /// # Errors
    ///
    /// Returns an error with upstream's message if upstream would fail to compile the expression.
    pub fn compile(expression: &str, features: Features) -> Result<Self, CompileError> {
        let plan = compile::compile_selector(expression, features)?;
        Ok(Self { expression: expression.into(), features, plan: Arc::new(plan) })
    }

    /// Returns the source of the expression.
    pub fn expression(&self) -> &str {
        &self.expression
    }

    /// Returns whether the selector matches a device.
    ///
    /// # Errors
    ///
    /// Returns an error if the evaluation fails (`no such key: x`), its result is not a bool, its cost
    /// exceeds [`MAX_COST`], or the device has an attribute that cannot be read.
    pub fn matches(&self, device: &Device) -> Result<bool, EvalError> {
        self.evaluate(device).0
    }

    /// Like [`Self::matches`], but also returns the cost of the evaluation.
    fn evaluate(&self, device: &Device) -> (Result<bool, EvalError>, u64) {
        if let Some(error) = device.unreadable(self.features.list_type_attributes) {
            return (Err(EvalError(EvalReason::Attribute(error.clone()))), 0);
        }
        let variables = [("device", Data(Value::device(device.inner())))];
        let budget = eval::Budget { limit: MAX_COST, has_surcharges: false };
        let (outcome, cost) = eval::evaluate(&self.plan, &variables, budget);
        let result = match outcome {
            Ok(Value::Bool(matches)) => Ok(matches),
            Ok(other) => Err(Fault::new(text::not_a_bool(&other))),
            Err(fault) => Err(fault),
        };
        (result.map_err(|fault| EvalError(EvalReason::Fault(fault))), cost)
    }
}

impl fmt::Debug for DeviceSelector {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("DeviceSelector").field(&self.expression).finish()
    }
}

/// A cache of compiled selectors and compile errors, keyed by expression. Clones share the cache, which
/// affects only speed and never a result.
#[derive(Clone, Default)]
pub struct SelectorCache {
    features: Features,
    compiled: Arc<Mutex<Compiled>>,
}

/// Compilation results by expression.
type Compiled = BTreeMap<Arc<str>, Result<DeviceSelector, CompileError>>;

impl SelectorCache {
    /// Maximum number of cached expressions. The cache is cleared when it is full.
    const CAPACITY: usize = 256;

    /// Creates an empty cache that compiles with `features`.
    pub fn new(features: Features) -> Self {
        Self { features, compiled: Arc::default() }
    }

    /// Returns the selector for an expression, compiling it if it is not cached.
    ///
    /// # Errors
    ///
    /// Returns the same errors as [`DeviceSelector::compile`].
    pub fn get_or_compile(&self, expression: &str) -> Result<DeviceSelector, CompileError> {
        let mut compiled = self.compiled.lock().unwrap_or_else(PoisonError::into_inner);
        if let Some(cached) = compiled.get(expression) {
            return cached.clone();
        }
        if compiled.len() >= Self::CAPACITY {
            compiled.clear();
        }
        let result = DeviceSelector::compile(expression, self.features);
        compiled.insert(expression.into(), result.clone());
        result
    }
}

impl fmt::Debug for SelectorCache {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("SelectorCache").field("features", &self.features).finish_non_exhaustive()
    }
}
