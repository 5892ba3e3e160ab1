//! The feature gates that affect device selectors.

/// The feature gates for which upstream compiles selectors.
// DIVERGES: Device selectors are evaluated with the CEL libraries of v1.36 in every release. v1.37 differs in a few corner
// cases, such as `indexOf` with an offset after the end of a string.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Default)]
pub struct Features {
    /// `DRAConsumableCapacity`. Has no effect: upstream compiles stored expressions with the declarations of
    /// all gates, so `device.allowMultipleAllocations` and `includes` are always available.
    pub consumable_capacity: bool,
    /// `DRAListTypeAttributes`: attributes may be lists.
    pub list_type_attributes: bool,
}
