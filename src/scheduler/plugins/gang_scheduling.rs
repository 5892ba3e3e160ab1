//! GangScheduling: all-or-nothing scheduling of a pod group (KEP-4671). No member is enqueued until
//! `minCount` pods exist, and none is bound until `minCount` pods are assumed or bound. Requires the feature
//! gate of the same name, off by default.
//!
//! Follows `plugins/gangscheduling/gangscheduling.go`. The whole group is placed in one scheduling cycle.
//! During the simulation, Permit reports whether enough pods are placed; afterward it holds each pod until
//! the others are reserved.

use std::sync::Arc;

use super::helper::listers::pod_group;
use super::names;
use crate::framework::pod_group::PodGroupStage;
use crate::framework::{
    About, ActionType, ClusterEventWithHint, Code, CycleState, EnqueueExtensions, EventResource,
    ExplainPlugin, Handle, HandleRequest, PermitPlugin, Plugin, PodInfo, PreEnqueuePlugin, Reason,
    ReasonCode, Status,
};
use crate::plugins::helper::hints::{Event, Hint, hinted, queue_if};
use schedscope_api::objects::{Pod, PodGroup};
use schedscope_api::{Duration, Str};

/// How long a pod waits at Permit for the rest of its group.
const PERMIT_TIMEOUT: Duration = Duration::from_secs(5 * 60);

#[derive(Clone, Copy, Debug, Default)]
pub struct GangScheduling;

impl Plugin for GangScheduling {
    fn name(&self) -> &'static str {
        names::GANG_SCHEDULING
    }
    implements! {
        as_pre_enqueue: PreEnqueuePlugin,
        as_permit: PermitPlugin,
        as_enqueue_extensions: EnqueueExtensions,
        as_explain: ExplainPlugin,
    }
}

fn reaches(count: usize, min_count: i32) -> bool {
    i64::try_from(count).is_ok_and(|count| count >= i64::from(min_count))
}

impl PreEnqueuePlugin for GangScheduling {
    fn pre_enqueue(&self, handle: &Handle<'_>, pod: &Arc<Pod>) -> Status {
        let Some(name) = pod.pod_group_name() else { return Status::SUCCESS };
        let Some(group) = pod_group(handle.objects, pod) else {
            return Status::unresolvable(format!(
                "waiting for pods's pod group {name:?} to appear in scheduling queue"
            ));
        };
        let Some(min_count) = group.gang_min_count() else { return Status::SUCCESS };
        match handle.pod_groups.get(&pod.metadata.namespace, name) {
            Err(error) => Status::error(error),
            Ok(state) if reaches(state.all_pods_count(), min_count) => Status::SUCCESS,
            Ok(_) => {
                let text = "waiting for minCount pods from a gang to appear in scheduling queue";
                Status::unresolvable(Reason::fixed(ReasonCode::GangQuorum, text))
            }
        }
    }
}

impl PermitPlugin for GangScheduling {
    fn permit(
        &self,
        handle: &Handle<'_>,
        cycle_state: &mut CycleState,
        pod: &PodInfo,
        _: &Str,
    ) -> (Status, Duration) {
        let no_wait = |status| (status, Duration::ZERO);

        let Some(name) = pod.pod.pod_group_name() else { return no_wait(Status::SUCCESS) };
        let namespace = &pod.pod.metadata.namespace;
        let Some(group) = pod_group(handle.objects, &pod.pod) else {
            return no_wait(Status::error(format!(
                "failed to get podGroup {namespace}/{name}: podgroup.scheduling.k8s.io {name:?} not found"
            )));
        };
        let Some(min_count) = group.gang_min_count() else { return no_wait(Status::SUCCESS) };

        let state = match handle.pod_groups_in(cycle_state).get(namespace, name) {
            Ok(state) => state,
            Err(error) => return no_wait(Status::error(error)),
        };

        if !reaches(state.scheduled_pods_count(), min_count) {
            // Activate the unscheduled members, which may have been waiting for this pod.
            let unscheduled = state.pods_at(PodGroupStage::Unscheduled).cloned().collect();
            handle.request(HandleRequest::Activate(unscheduled));
            let text = "waiting for minCount pods from a gang to be scheduled";
            return (Status::new(Code::Wait, Reason::fixed(ReasonCode::GangQuorum, text)), PERMIT_TIMEOUT);
        }

        // This pod completes the gang, so the members that wait for it can be bound.
        for assumed in state.pods_at(PodGroupStage::Assumed) {
            if handle.waiting_pods.get(assumed.uid()).is_some() {
                let plugin = Str::from(self.name());
                handle.request(HandleRequest::AllowWaitingPod { uid: assumed.uid().clone(), plugin });
            }
        }
        no_wait(Status::SUCCESS)
    }
}

impl EnqueueExtensions for GangScheduling {
    fn events_to_register(&self) -> Vec<ClusterEventWithHint> {
        vec![
            hinted(EventResource::Pod, ActionType::ADD, after_pod_added),
            hinted(EventResource::PodGroup, ActionType::ADD, after_pod_group_added),
        ]
    }
}

fn after_pod_added(pod: &Pod, event: Event<'_>) -> Hint {
    let (_, added) = event.changed::<Pod>()?;
    let is_member = pod.pod_group_name().is_some() && pod.pod_group_name() == added.pod_group_name();
    queue_if(is_member && pod.metadata.namespace == added.metadata.namespace)
}

fn after_pod_group_added(pod: &Pod, event: Event<'_>) -> Hint {
    let added = &event.changed::<PodGroup>()?.1.metadata;
    queue_if(pod.metadata.namespace == added.namespace && pod.pod_group_name() == Some(&added.name))
}

impl ExplainPlugin for GangScheduling {
    fn about(&self) -> About {
        About {
            text: "Keeps the pods of a PodGroup out of activeQ until minCount pods exist, and holds them \
                   at Permit until minCount are reserved. Either enough pods start or none do.",
            see: "Workloads / Workload API, Scheduling, Preemption and Eviction / Gang Scheduling; \
                   KEP-4671",
            ..About::default()
        }
    }
}

#[cfg(test)]
mod tests {

    use super::*;
    use crate::framework::QueueingHint;
    use crate::framework::runtime::waiting_pods::WaitingPod;
    use crate::framework::testing::HandleFixture;
    use crate::plugins::fixtures::{group_member, hint, parse, pod, pod_object};
    use schedscope_api::Object;

    fn member(name: &str, group: &str, node: &str) -> Arc<Pod> {
        pod(&group_member(name, group, node))
    }

    fn group(name: &str, policy: &str) -> Object {
        let metadata = format!("{{name: {name}, namespace: default}}");
        parse::<PodGroup>(&format!("{{metadata: {metadata}, spec: {{schedulingPolicy: {policy}}}}}")).into()
    }

    /// Builds a fixture with a gang of two, a gang of three, a basic group, and the given pods.
    fn fixture(pods: &[&Arc<Pod>]) -> HandleFixture {
        let mut fixture = HandleFixture::default();
        fixture.objects.insert(group("pair", "{gang: {minCount: 2}}"));
        fixture.objects.insert(group("trio", "{gang: {minCount: 3}}"));
        fixture.objects.insert(group("loose", "{basic: {}}"));
        for pod in pods {
            fixture.pod_groups.put(pod);
        }
        fixture
    }

    #[test]
    fn pod_is_gated_until_its_group_and_min_count_pods_exist() {
        let pods = [
            member("a", "pair", ""),
            member("b", "pair", "n"),
            member("c", "trio", ""),
            member("d", "trio", ""),
            member("e", "loose", ""),
            member("f", "absent", ""),
        ];
        let fixture = fixture(&pods.iter().collect::<Vec<_>>());
        let run = |pod: &Arc<Pod>| GangScheduling.pre_enqueue(&fixture.handle(), pod);
        assert_eq!(run(&pods[0]), Status::SUCCESS, "pods on nodes count");
        let too_few = "waiting for minCount pods from a gang to appear in scheduling queue";
        assert_eq!(run(&pods[2]), Status::unresolvable(too_few));
        assert_eq!(run(&pods[4]), Status::SUCCESS, "only gangs are counted");
        let no_group = "waiting for pods's pod group \"absent\" to appear in scheduling queue";
        assert_eq!(run(&pods[5]), Status::unresolvable(no_group));
        assert_eq!(run(&pod("{metadata: {name: single}}")), Status::SUCCESS);
    }

    #[test]
    fn first_gang_member_waits_at_permit_and_the_last_allows_all() {
        let first = member("a", "pair", "");
        let second = member("b", "pair", "");
        let mut fixture = fixture(&[&first, &second]);
        let permit = |fixture: &HandleFixture, pod: &Arc<Pod>| {
            let info = PodInfo::new(Arc::clone(pod));
            GangScheduling.permit(&fixture.handle(), &mut CycleState::new(), &info, &"n".into())
        };
        let on_node = member("a", "pair", "n");
        fixture.pod_groups.assume(&on_node);
        let (status, timeout) = permit(&fixture, &on_node);
        assert_eq!(status, Status::new(Code::Wait, "waiting for minCount pods from a gang to be scheduled"));
        assert_eq!(timeout, Duration::from_secs(300));
        assert_eq!(fixture.requests.take(), [HandleRequest::Activate(vec![Arc::clone(&second)])]);

        fixture.waiting_pods.add(WaitingPod {
            pod_info: Arc::new(PodInfo::new(Arc::clone(&on_node))),
            node_name: "n".into(),
            since: fixture.now,
            pending_plugins: [(Str::from(GangScheduling.name()), timeout)].into(),
            signal: None,
        });
        let last = member("b", "pair", "n");
        fixture.pod_groups.assume(&last);
        let (status, _) = permit(&fixture, &last);
        assert!(status.is_success());
        let allowed = HandleRequest::AllowWaitingPod { uid: "a".into(), plugin: "GangScheduling".into() };
        assert_eq!(fixture.requests.take(), [allowed]);
    }

    #[test]
    fn missing_pod_group_is_an_error_at_permit() {
        let orphan = member("a", "absent", "n");
        let fixture = fixture(&[&orphan]);
        let info = PodInfo::new(orphan);
        let (status, _) =
            GangScheduling.permit(&fixture.handle(), &mut CycleState::new(), &info, &"n".into());
        let message =
            "failed to get podGroup default/absent: podgroup.scheduling.k8s.io \"absent\" not found";
        assert_eq!(status, Status::error(message));
    }

    #[test]
    fn adding_a_member_or_the_pod_group_requeues_the_pod() {
        let waiting = member("a", "pair", "");
        let added =
            |index: usize, object: &Object| hint(&GangScheduling, index, &waiting, None, Some(object));
        assert_eq!(added(0, &Object::Pod(member("b", "pair", ""))), Ok(QueueingHint::Queue));
        assert_eq!(added(0, &Object::Pod(member("b", "trio", ""))), Ok(QueueingHint::QueueSkip));
        assert_eq!(added(0, &pod_object("{metadata: {namespace: default}}")), Ok(QueueingHint::QueueSkip));
        assert_eq!(added(1, &group("pair", "{gang: {minCount: 2}}")), Ok(QueueingHint::Queue));
        assert_eq!(added(1, &group("trio", "{gang: {minCount: 2}}")), Ok(QueueingHint::QueueSkip));
    }
}
