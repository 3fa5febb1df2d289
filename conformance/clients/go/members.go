package conformance

import (
	"fmt"
	"slices"
	"sync"
)

// Consumer is a group member that polls in the background.
type Consumer interface {
	// Commit commits the offsets of all consumed records.
	Commit() error
	// Close leaves the group.
	Close() error
}

// View buffers a member's events and records until the harness collects them.
type View struct {
	lock    sync.Mutex
	owned   map[string]bool
	events  []any
	records []any
	failed  error
}

// Assigned adds partitions, keyed by topic, to the assignment. The map may be empty.
func (v *View) Assigned(partitions map[string][]int32) { v.changed("assigned", partitions) }

// Revoked removes partitions, keyed by topic, from the assignment.
func (v *View) Revoked(partitions map[string][]int32) { v.changed("revoked", partitions) }

func (v *View) changed(event string, partitions map[string][]int32) {
	v.lock.Lock()
	defer v.lock.Unlock()
	if v.owned == nil && event == "assigned" {
		v.owned = map[string]bool{}
	}
	names := []string{}
	for topic, numbers := range partitions {
		for _, number := range numbers {
			name := fmt.Sprintf("%s-%d", topic, number)
			names = append(names, name)
			if event == "assigned" {
				v.owned[name] = true
			} else {
				delete(v.owned, name)
			}
		}
	}
	slices.Sort(names)
	v.events = append(v.events, []any{event, names})
}

// Read buffers a consumed record.
func (v *View) Read(topic string, partition int32, offset int64, value []byte) {
	v.lock.Lock()
	defer v.lock.Unlock()
	v.records = append(v.records, []any{topic, partition, offset, string(value)})
}

// Failed saves an error that the consumer reported.
func (v *View) Failed(err error) {
	v.lock.Lock()
	defer v.lock.Unlock()
	v.failed = err
}

func (v *View) take() map[string]any {
	v.lock.Lock()
	defer v.lock.Unlock()
	result := map[string]any{"owned": nil, "events": v.events, "records": v.records, "error": nil}
	if v.owned != nil {
		names := []string{}
		for name := range v.owned {
			names = append(names, name)
		}
		slices.Sort(names)
		result["owned"] = names
	}
	if v.failed != nil {
		result["error"] = v.failed.Error()
	}
	v.events, v.records = []any{}, []any{}
	return result
}

// Members returns the operations on group members. They call the given join function to start each member.
func Members(join func(*Request, *View) (Consumer, error)) map[string]func(*Request) (any, error) {
	views, consumers := map[string]*View{}, map[string]Consumer{}
	return map[string]func(*Request) (any, error){
		"join": func(r *Request) (any, error) {
			view := &View{events: []any{}, records: []any{}}
			consumer, err := join(r, view)
			views[r.Member], consumers[r.Member] = view, consumer
			return nil, err
		},
		"view":   func(r *Request) (any, error) { return views[r.Member].take(), nil },
		"commit": func(r *Request) (any, error) { return nil, consumers[r.Member].Commit() },
		"leave": func(r *Request) (any, error) {
			err := consumers[r.Member].Close()
			return views[r.Member].take(), err
		},
	}
}
