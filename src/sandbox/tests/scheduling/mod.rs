//! Tests the scheduler core in a sandbox: scheduling cycles, binding cycles, preemption and determinism.

mod binding;
mod concurrency;
mod cycle_state;
mod determinism;
mod extenders;
mod faults;
mod fixture;
mod plugin_writes;
mod pre_bind;
mod preemption;
mod scheduling_cycle;
