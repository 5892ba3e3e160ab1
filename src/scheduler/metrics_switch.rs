//! Switches the metrics on and off.

use std::sync::Arc;

use crate::framework::meter::{Meter, Metering};
use crate::queue::QueueProfile;

use super::Scheduler;

impl Scheduler {
    /// Enables metrics for every profile.
    pub fn measure(&mut self, meter: &Arc<dyn Meter>) {
        for framework in
            Arc::make_mut(&mut self.shared.profiles).values_mut().flat_map(QueueProfile::frameworks_mut)
        {
            *framework = framework.clone().with_meter(Arc::clone(meter));
        }
    }

    /// Enables metrics with the meter of `other`, if it has one.
    pub(super) fn inherit_meter(&mut self, other: &Self) {
        if let Some(meter) = other.meter() {
            self.measure(&meter);
        }
    }

    /// Disables metrics, so that dry runs on a clone are not counted as work of the scheduler.
    pub fn disable_metrics(&mut self) {
        if self.has_metrics() {
            for framework in
                Arc::make_mut(&mut self.shared.profiles).values_mut().flat_map(QueueProfile::frameworks_mut)
            {
                framework.metering = Metering::default();
            }
        }
    }

    /// Returns the meter, if metrics are enabled.
    pub fn meter(&self) -> Option<Arc<dyn Meter>> {
        self.shared.metering().meter()
    }

    /// Returns whether metrics are enabled.
    pub fn has_metrics(&self) -> bool {
        self.shared.metering().is_enabled()
    }
}
