//! The node resource plugins: NodeResourcesFit and NodeResourcesBalancedAllocation.

mod about;
mod balanced_allocation;
mod calculations;
mod fit;
mod fit_hints;
mod fit_placement;
mod request_sum;
mod resource_allocation;
mod shortage;
mod strategies;
mod usage;

pub use balanced_allocation::BalancedAllocation;
pub use fit::Fit;
