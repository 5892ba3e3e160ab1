//! Scheduler configuration: profiles, plugins and their args, extenders, and feature gates.
//!
//! This module takes a `&str` and returns validated values or all errors; the caller does the file I/O. The
//! source is parsed into a value tree with offsets (`manifest::value`), decoded into the API types (`v1`, `decode`),
//! defaulted and validated (`validation`), and expanded into each profile's plugins (`effective`).

mod decode;
pub mod default_plugins;
mod diagnostic;
mod effective;
mod expansion;
mod extenders;
pub mod gates;
mod import;
mod locate;
pub mod plugin_args;
pub mod plugin_names;
mod plugins;
mod portable;
mod presets;
mod release;
mod rule;
mod scheduler_config;
pub mod v1;
mod validation;
pub mod view;
mod warnings;

pub use decode::{Bytes, Slice};
pub use diagnostic::{Diagnostic, Diagnostics, LoadStage};
pub use expansion::{EffectivePlugins, ExpansionError, ExtendsFn, PluginSite};
pub use gates::{
    FeatureGates, Gate, GateDifference, GateError, GateErrors, GateSpec, Stage, UnsupportedGates,
};
pub use import::{ImportError, ImportNote, ImportedConfig, UnknownPlugins};
pub use plugin_names::PluginCatalog;
pub use plugins::{ExtensionPoint, PluginRef, PluginSet, Plugins};
pub use portable::{PortableConfig, PortedGates};
pub use presets::{DISABLED_SUFFIX, NotEvaluated, Preset, UnknownPreset};
pub use release::{Behavior, Behaviors, Release};
pub use rule::{Rule, RuleError, RulePoint};
pub use scheduler_config::{
    AddProfileError, ConfigLoadOptions, ConfigReadOptions, Profile, RawPluginConfig, SchedulerConfig,
};
