package main

import (
	"sync"
	"time"

	clocktesting "k8s.io/utils/clock/testing"
)

// queueClock is the clock of the scheduling queue. Like a real clock, it gives no two pods the same timestamp. The order of
// such pods would depend on the layout of a heap.
type queueClock struct {
	*clocktesting.FakeClock
	mu        sync.Mutex
	enteredAt time.Time
}

func (c *queueClock) Now() time.Time {
	c.mu.Lock()
	defer c.mu.Unlock()
	return later(c.FakeClock.Now(), c.enteredAt)
}

func (c *queueClock) Since(t time.Time) time.Duration { return c.Now().Sub(t) }

// beforeEntry advances the clock by a nanosecond if a pod has already entered the queue at the current time.
func (c *queueClock) beforeEntry() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.enteredAt = later(c.FakeClock.Now(), c.enteredAt.Add(time.Nanosecond))
}

func later(a, b time.Time) time.Time {
	if a.After(b) {
		return a
	}
	return b
}

func sameMicrosecond(a, b time.Time) bool { return a.UnixMicro() == b.UnixMicro() }
