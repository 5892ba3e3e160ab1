"""Recognizes the deliberate difference in the order of pods with equal priority and equal timestamps."""

import re

CYCLE = re.compile(r"  cycle (\S+) ")
FAILURE = re.compile(r" +event Warning FailedScheduling (\S+): ")
# A gated pod arrives in unschedulablePods, and keeps that timestamp.
ARRIVAL = re.compile(r" +move (\S+) to \w+ by (?:(?:Unschedulable|Unscheduled)?PodAdd|AssignedPodResize)")
RESIZE = re.compile(r" +move (\S+) to Active by AssignedPodResize")
# The clock can advance only at these lines: a command, a stop of the clock, and a scheduling cycle.
GROUP = re.compile(r"> |  at \+|  cycle ")


def is_timestamp_tie(case, lines, difference):
    """Returns whether the schedulers pop different pods that have equal priority and equal timestamps.

    `lines` are the lines of the oracle's answer.
    """
    cycles = [CYCLE.match(line) for line in (difference.expected, difference.actual)]
    if not all(cycles):
        return False
    first, second = (cycle[1] for cycle in cycles)
    if first == second or priority(case, first) != priority(case, second):
        return False

    before = lines[: difference.position]
    failures = last_groups(FAILURE, before)
    arrivals = last_groups(ARRIVAL, before)
    groups = {max(failures.get(pod, -1), arrivals.get(pod, -1)) for pod in (first, second)}
    if len(groups) > 1 or -1 in groups:
        return False

    (group,) = groups
    arrived = [pod for pod in (first, second) if failures.get(pod) != group]
    if not arrived:
        return True
    if len(arrived) == 2:
        # The assigned pods of the cluster are listed at one instant, before the first group.
        return all(last_groups(RESIZE, before).get(pod) == 0 for pod in arrived)

    # The clock advances before each object of a step, but not from the last one to the end of its cycle.
    heading = ["", *filter(GROUP.match, before)][group]
    if CYCLE.match(heading):
        return arrived[0] in last_applied_in_cycles(case)
    # A timer that is due during a step fires at the instant of one object, whose pod is then next in the queue.
    following = next(filter(None, map(CYCLE.match, lines[difference.position + 1 :])), None)
    return heading.startswith("> apply") and following is not None and following[1] == second


def last_groups(pattern, lines):
    """Returns the number of the group of lines in which a pattern last matched each pod."""
    groups, group = {}, 0
    for line in lines:
        if GROUP.match(line):
            group += 1
        elif match := pattern.match(line):
            groups[match[1]] = group
    return groups


def last_applied_in_cycles(case):
    """Returns the pods that are the last object of a step that runs during a cycle."""
    last = [step["objects"][-1] for step in case.script if step["command"].startswith("during") and step.get("objects")]
    return {f"{item['metadata']['namespace']}/{item['metadata']['name']}" for item in last if item["kind"] == "Pod"}


def priority(case, pod):
    applied = [item for step in case.script for item in step.get("objects", [])]
    for item in case.cluster + case.pending + applied:
        if item["kind"] == "Pod" and f"{item['metadata']['namespace']}/{item['metadata']['name']}" == pod:
            return item["spec"].get("priority", 0)
    raise KeyError(pod)
