package main

import (
	"bufio"
	"errors"
	"fmt"
	"os"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
)

const heartbeatInterval = 3 * time.Second

// createGroups creates single-member groups, spread over the connections. Their names differ between runs, because the
// members of an earlier run stay until their sessions expire.
func createGroups(o options, conns []*syncConn) []*member {
	awaitTopic(conns[0], o.topic, o.partitions, "bench")
	members := make([]*member, o.groups)
	parallelFor(o.groups, len(conns), func(n int) {
		m := &member{
			syncConn:   conns[n%len(conns)],
			group:      fmt.Sprintf("bench-%d-%d", os.Getpid(), n),
			topic:      o.topic,
			partitions: o.partitions,
			generation: -1,
		}
		assigned, err := m.join()
		if err != nil {
			fail(err)
		}
		m.owned, members[n] = assigned, m
	})
	return members
}

// idle measures the broker CPU for idle groups. Each member has a separate connection and only sends heartbeats.
func idle(o options) {
	members := createGroups(o, dialAll(o.brokers, o.groups))
	var failed, sent atomic.Int64
	begin := time.Now().Add(3 * heartbeatInterval)
	end := begin.Add(time.Duration(o.seconds * float64(time.Second)))
	var all sync.WaitGroup
	for n, m := range members {
		all.Add(1)
		go func() {
			defer all.Done()
			time.Sleep(heartbeatInterval * time.Duration(n) / time.Duration(len(members)))
			for ; time.Now().Before(end); time.Sleep(heartbeatInterval) {
				if code, err := m.heartbeat(); err != nil || code != none {
					failed.Add(1)
				}
				sent.Add(1)
			}
		}()
	}
	time.Sleep(time.Until(begin))
	before, already := cpuOf(o.pid), sent.Load()
	time.Sleep(time.Until(end))
	used, beats := cpuOf(o.pid)-before, sent.Load()-already
	printJSON(
		map[string]any{
			"cpu_s_per_hour":   used / o.seconds * 3600,
			"heartbeats_per_s": float64(beats) / o.seconds,
			"failed":           failed.Load(),
		},
	)
	os.Exit(0)
}

// commits measures commit throughput. Each member pipelines o.inflight commits, waits for the responses, and repeats.
func commits(o options) {
	members := createGroups(o, dialAll(o.brokers, o.groups))
	begin := time.Now().Add(time.Duration(o.warmup * float64(time.Second)))
	end := begin.Add(time.Duration(o.seconds * float64(time.Second)))
	var lock sync.Mutex
	total := histogram()
	var all sync.WaitGroup
	for _, m := range members {
		all.Add(1)
		go func() {
			defer all.Done()
			var times []int64
			requests := make([]kmsg.Request, o.inflight)
			for offset := int64(1); time.Now().Before(end); offset += int64(o.inflight) {
				for n := range requests {
					requests[n] = m.commit(offset + int64(n))
				}
				sent := time.Now()
				if err := m.send(requests...); err != nil {
					fail(err)
				}
				for _, request := range requests {
					if err := m.receiveCommit(request); err != nil {
						fail(err)
					}
					if sent.After(begin) {
						times = append(times, time.Since(sent).Microseconds())
					}
				}
			}
			lock.Lock()
			defer lock.Unlock()
			for _, t := range times {
				_ = total.RecordValue(t)
			}
		}()
	}
	time.Sleep(time.Until(begin))
	before := cpuOf(o.pid)
	time.Sleep(time.Until(end))
	used := cpuOf(o.pid) - before
	all.Wait()
	printJSON(map[string]any{
		"commits_per_s": float64(
			total.TotalCount(),
		) / o.seconds, "p50_us": total.ValueAtQuantile(50), "p99_us": total.ValueAtQuantile(99),
		"p999_us": total.ValueAtQuantile(99.9), "max_us": total.Max(),
		"broker_cpu_us_per_commit": used * 1e6 / float64(max(1, total.TotalCount())), "client_cpu_s": ownCPU(),
	})
}

// reload creates groups with one committed offset each and prints "ready". The caller then restarts the broker and
// writes a line to stdin. This function returns once the broker has restored every group's offset and member.
func reload(o options) {
	const workers = 64
	members := createGroups(o, dialAll(o.brokers, workers))
	parallelFor(len(members), workers, func(n int) {
		request := members[n].commit(int64(n + 1))
		if err := errors.Join(members[n].send(request), members[n].receiveCommit(request)); err != nil {
			fail(err)
		}
	})
	fmt.Println("ready")
	_, _ = bufio.NewReader(os.Stdin).ReadString('\n')
	awaitListener(o.brokers)
	conns := dialAll(o.brokers, workers/4) // fewer connections, so that retries do not slow down group loading
	parallelFor(len(members), len(conns), func(n int) {
		members[n].syncConn = conns[n%len(conns)]
		for !isReloaded(members[n], int64(n+1)) {
			time.Sleep(5 * time.Millisecond)
		}
	})
	printJSON(map[string]any{"groups": len(members)})
}

// awaitListener waits until the address accepts connections.
func awaitListener(address string) {
	for end := time.Now().Add(time.Minute); time.Now().Before(end); time.Sleep(time.Millisecond) {
		if l, err := dial(address); err == nil {
			_ = l.conn.Close()
			return
		}
	}
	fail(fmt.Errorf("%s did not accept connections within a minute", address))
}

// isReloaded reports whether the coordinator has loaded the group. It aborts the benchmark if a response would make a
// client rejoin the group or resume at another offset. It fetches the offset first, because a heartbeat can succeed
// while the groups are still loading.
func isReloaded(m *member, offset int64) bool {
	found, code, err := m.committed()
	switch code {
	case loadInProgress, notAvailable, notCoordinator:
		return false
	}
	if err != nil || code != none || found != offset {
		fail(fmt.Errorf("%s has offset %d, not %d: error %d, %v", m.group, found, offset, code, err))
	}
	heartbeatCode, err := m.heartbeat()
	if err != nil || heartbeatCode != none {
		fail(fmt.Errorf("heartbeat of %s: error %d, %v", m.group, heartbeatCode, err))
	}
	return true
}
