//! The named differences between kube-scheduler releases that no feature gate controls.

use std::fmt;

/// Defines [`Behavior`]. The text of a variant is both its documentation and its description for users.
macro_rules! behaviors {
    ($($name:ident: $description:literal,)+) => {
        /// A change in kube-scheduler that some releases have and others lack.
        #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
        pub enum Behavior { $(#[doc = $description] $name),+ }

        impl Behavior {
            /// Every behavior, grouped by component.
            pub const ALL: &'static [Self] = &[$(Self::$name),+];

            /// Returns the name.
            pub const fn as_str(self) -> &'static str {
                match self { $(Self::$name => stringify!($name)),+ }
            }

            /// Returns one sentence that describes a release with this behavior.
            pub const fn description(self) -> &'static str {
                match self { $(Self::$name => $description),+ }
            }
        }
    };
}

behaviors! {
    // Filter and Score plugins
    BalancedAllocationDelta: "NodeResourcesBalancedAllocation scores how much the pod changes the balance of a node.",
    NamespaceSelectorFix: "A pod's namespaceSelector selects only the namespaces whose labels match it.",

    // Dynamic Resource Allocation

    // Preemption

    // Binding cycles and failure handling

    // Queue, events and queueing hints

    // Configuration
}

impl fmt::Display for Behavior {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.as_str())
    }
}

/// A set of behaviors.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Behaviors(u128);

const _: () = assert!(Behavior::ALL.len() <= u128::BITS as usize);

impl Behaviors {
    /// Returns whether the set contains `behavior`.
    pub const fn contains(self, behavior: Behavior) -> bool {
        self.0 & (1 << behavior as u32) != 0
    }

    /// Adds or removes `behavior`.
    pub const fn set(&mut self, behavior: Behavior, is_present: bool) {
        let bit = 1 << behavior as u32;
        self.0 = if is_present { self.0 | bit } else { self.0 & !bit };
    }
}
