package main

import "k8s.io/kubernetes/pkg/scheduler"

// The oracle builds against several releases of Kubernetes. ../go-release selects one with build tags, and
// the default is v1.36. Code that differs between releases is in files that are named for the releases they apply to:
//
//	release_only133.go  release_since134.go   the DRA API, accessors, gated pods
//	release_upto134.go  release_since135.go   ties among the best nodes; informers in the bubble
//	release_upto135.go  release_since136.go   Permit, SchedulePod, the queue's context, pod groups
//	release_upto136.go  release_since137.go   the queue of pods, or of pods and groups; victims
//	release_upto137.go  release_since138.go   extenders, preemption candidates, the nominator
//	release_only135.go to release_only137.go  signatures that only one release has
//
// Package fwk has the names that moved from one package to another.

// scheduleFunc is one call of the scheduler's SchedulePod, its arguments bound.
type scheduleFunc func() (scheduler.ScheduleResult, error)
