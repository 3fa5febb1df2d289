// The franz-go load client. See harness/cluster/load.py for the events that it prints.
package main

import (
	"bufio"
	"encoding/json"
	"fmt"
	"os"
	"strings"
	"sync"
	"time"

	"conformance/securekgo"

	"github.com/twmb/franz-go/pkg/kgo"
)

type plan struct {
	Name       string
	Topics     map[string]int32
	Groups     map[string]string
	Count      int
	Watches    bool
	Acks       string
	Burst      int
	Keys       int
	PauseMs    int `json:"pause_ms"`
	TimeoutMs  int `json:"timeout_ms"`
	Churn      *churn
	ShareGroup string `json:"share_group"`
}

// These channels are closed to stop the producers and the consumers.
var stopProducing, stopConsuming = make(chan struct{}), make(chan struct{})

// emit prints an event with a single write, because other clients share the pipe.
func emit(words ...any) {
	if _, err := os.Stdout.WriteString(fmt.Sprintln(words...)); err != nil {
		os.Exit(1)
	}
}

func isClosed(end <-chan struct{}) bool {
	select {
	case <-end:
		return true
	default:
		return false
	}
}

func milliseconds(count int) time.Duration { return time.Duration(count) * time.Millisecond }

// connect creates a client with short timeouts, because a paused node neither responds nor closes its connections.
func connect(p *plan, name string, options ...kgo.Opt) *kgo.Client {
	client, err := securekgo.NewClient(append(
		options,
		kgo.SeedBrokers(
			strings.Split(os.Args[1], ",")...),
		kgo.ClientID(name),
		kgo.RequestTimeoutOverhead(milliseconds(p.TimeoutMs)),
		kgo.MetadataMinAge(100*time.Millisecond),
		kgo.RetryBackoffFn(func(int) time.Duration { return 100 * time.Millisecond }),
	)...)
	if err != nil {
		panic(err)
	}
	return client
}

func main() {
	var p plan
	if err := json.Unmarshal([]byte(os.Args[2]), &p); err != nil {
		panic(err)
	}
	stdin := bufio.NewReader(os.Stdin)
	var producers, readers sync.WaitGroup
	for i := range p.Count {
		name := fmt.Sprintf("%s-%d", p.Name, i)
		producers.Go(func() { produce(&p, name) })
		for group, protocol := range p.Groups {
			readers.Go(func() { consume(&p, group, protocol, group+"."+name) })
		}
	}
	if p.ShareGroup != "" {
		startAtEarliest(&p)
		for i := range 3 {
			readers.Go(func() { work(&p, fmt.Sprintf("%s-worker-%d", p.Name, i)) })
		}
	}
	if p.Churn != nil {
		producers.Go(func() { transact(&p) })
		producers.Go(func() { useTemporaryTopics(&p) })
		readers.Go(func() { readTransactions(&p) })
	}
	if p.Watches {
		for group := range p.Groups {
			readers.Go(func() { watchOffsets(&p, group) })
		}
	}
	_, _ = stdin.ReadString('\n')
	close(stopProducing)
	producers.Wait()
	emit("produced")
	_, _ = stdin.ReadString('\n')
	close(stopConsuming)
	readers.Wait()
	if p.Watches {
		readAll(&p)
	}
}
