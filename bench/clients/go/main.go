// A franz-go load generator for small requests, durable writes, end-to-end latency, transactions and consumer groups.
// Every mode except "follow" and "share" prints its results as one line of JSON.
//
//	load tiny -brokers B -topic T -partitions N -clients C -inflight I -seconds S -size BYTES -acks all|1
//	load e2e -brokers B -topic T -partitions N -clients C -rate R -seconds S -size BYTES -acks all|1
//	load transactions -brokers B -topic T -partitions N -clients C -records R -seconds S -size BYTES
//	load share -brokers B -topic T -partitions N -clients C -records BACKLOG -rate R -seconds S -warmup S
//	load rebalance|rebalance-eager|rebalance-848 -brokers B -topic T -partitions N -clients C -pid BROKER
//	load rest|commits|reload -brokers B -topic T -partitions N -groups G -inflight I -pid BROKER -seconds S
//	load follow -brokers B
//
// In mode "tiny", each of C clients has I records in flight, without lingering. Latency runs from send to ack.
//
// Mode "e2e" is open loop. Latency runs from a record's intended send time to its consumption, so a stall counts
// against every record that it delays. Each of C consumers reads all records.
//
// The other modes are described in transactions.go, share.go, rebalance.go, groups.go and follow.go.
package main

import (
	"context"
	"encoding/binary"
	"encoding/json"
	"flag"
	"fmt"
	"os"
	"sync"
	"sync/atomic"
	"time"

	"github.com/HdrHistogram/hdrhistogram-go"
	"github.com/twmb/franz-go/pkg/kgo"
)

type options struct {
	brokers, topic, acks                string
	partitions, clients, inflight, size int
	groups, pid, records                int
	rate, seconds, warmup               float64
}

func main() {
	if len(os.Args) < 2 {
		fail(fmt.Errorf("usage: load MODE [flags]"))
	}
	var o options
	flags := flag.NewFlagSet(os.Args[1], flag.ExitOnError)
	flags.StringVar(&o.brokers, "brokers", "127.0.0.1:9092", "bootstrap address")
	flags.StringVar(&o.topic, "topic", "bench", "topic")
	flags.StringVar(&o.acks, "acks", "all", "all or 1")
	flags.IntVar(&o.partitions, "partitions", 6, "partition count of the topic")
	flags.IntVar(&o.clients, "clients", 1, "number of producers, consumers or members, with one connection each")
	flags.IntVar(&o.inflight, "inflight", 1, "requests in flight on each client")
	flags.IntVar(&o.size, "size", 100, "record value size in bytes, at least 8")
	flags.IntVar(&o.records, "records", 1, "records per transaction (transactions), or in the backlog (share)")
	flags.IntVar(&o.groups, "groups", 100, "number of single-member groups (rest, commits, reload)")
	flags.IntVar(&o.pid, "pid", 0, "broker process ID, for measuring CPU (rebalance, rest, commits)")
	flags.Float64Var(&o.rate, "rate", 10000, "records per second (e2e, share)")
	flags.Float64Var(&o.seconds, "seconds", 10, "measured seconds")
	flags.Float64Var(&o.warmup, "warmup", 2, "seconds before the measurement")
	_ = flags.Parse(os.Args[2:])
	switch os.Args[1] {
	case "tiny":
		tiny(o)
	case "e2e":
		endToEnd(o)
	case "transactions":
		transactions(o)
	case "share":
		share(o)
	case "rebalance":
		rebalance(o, newClassicGroup(false))
	case "rebalance-eager":
		rebalance(o, newClassicGroup(true))
	case "rebalance-848":
		rebalance(o, newConsumerGroup)
	case "rest":
		idle(o)
	case "commits":
		commits(o)
	case "reload":
		reload(o)
	case "follow":
		follow(o)
	default:
		fail(fmt.Errorf("unknown mode %q", os.Args[1]))
	}
}

func fail(err error) {
	fmt.Fprintln(os.Stderr, "load:", err)
	os.Exit(2)
}

func histogram() *hdrhistogram.Histogram { return hdrhistogram.New(1, 120_000_000, 3) }

func producer(o options, extra ...kgo.Opt) *kgo.Client {
	settings := []kgo.Opt{
		kgo.SeedBrokers(o.brokers), kgo.DefaultProduceTopic(o.topic), kgo.RecordPartitioner(kgo.ManualPartitioner()),
		kgo.ProducerBatchCompression(kgo.NoCompression()), kgo.ProducerLinger(0), kgo.MaxBufferedRecords(1 << 20),
	}
	if o.acks == "1" {
		settings = append(settings, kgo.RequiredAcks(kgo.LeaderAck()), kgo.DisableIdempotentWrite())
	}
	client, err := kgo.NewClient(append(settings, extra...)...)
	if err != nil {
		fail(err)
	}
	return client
}

// report prints the throughput and the latency percentiles, in microseconds.
func report(mode string, h *hdrhistogram.Histogram, seconds float64, failed int64) {
	line, _ := json.Marshal(map[string]any{
		"mode":    mode,
		"records": h.TotalCount(),
		"failed":  failed,
		"seconds": seconds,
		"rate":    float64(h.TotalCount()) / seconds,
		"p50_us":  h.ValueAtQuantile(50), "p99_us": h.ValueAtQuantile(99), "p999_us": h.ValueAtQuantile(99.9),
		"p9999_us": h.ValueAtQuantile(99.99), "max_us": h.Max(),
	})
	fmt.Println(string(line))
}

// tiny keeps o.inflight records in flight per client. If o.inflight is 1, each request carries exactly one record.
func tiny(o options) {
	begin := time.Now().Add(time.Duration(o.warmup * float64(time.Second)))
	end := begin.Add(time.Duration(o.seconds * float64(time.Second)))
	var failed atomic.Int64
	var all sync.WaitGroup
	total := histogram()
	var merge sync.Mutex
	for c := range o.clients {
		all.Add(1)
		go func() {
			defer all.Done()
			client := producer(o, kgo.MaxProduceRequestsInflightPerBroker(max(1, min(o.inflight, 5))))
			defer client.Close()
			h := histogram()
			var workers sync.WaitGroup
			var lock sync.Mutex
			for worker := range o.inflight {
				workers.Add(1)
				go func() {
					defer workers.Done()
					value := make([]byte, o.size)
					for time.Now().Before(end) {
						sent := time.Now()
						record := &kgo.Record{Value: value, Partition: int32((c*o.inflight + worker) % o.partitions)}
						if err := client.ProduceSync(context.Background(), record).FirstErr(); err != nil {
							failed.Add(1)
							continue
						}
						if sent.After(begin) {
							lock.Lock()
							_ = h.RecordValue(time.Since(sent).Microseconds())
							lock.Unlock()
						}
					}
				}()
			}
			workers.Wait()
			merge.Lock()
			total.Merge(h)
			merge.Unlock()
		}()
	}
	all.Wait()
	report("tiny", total, o.seconds, failed.Load())
}

func tailingConsumer(o options) *kgo.Client {
	offsets := map[int32]kgo.Offset{}
	for p := range o.partitions {
		offsets[int32(p)] = kgo.NewOffset().AtEnd()
	}
	consumer, err := kgo.NewClient(kgo.SeedBrokers(o.brokers), kgo.FetchMaxWait(500*time.Millisecond),
		kgo.ConsumePartitions(map[string]map[int32]kgo.Offset{o.topic: offsets}))
	if err != nil {
		fail(err)
	}
	return consumer
}

func endToEnd(o options) {
	consumers := make([]*kgo.Client, o.clients)
	for c := range consumers {
		consumers[c] = tailingConsumer(o)
	}
	client := producer(o)
	var failed atomic.Int64
	value := make([]byte, o.size)
	warm := client.ProduceSync(context.Background(), &kgo.Record{Value: value})
	if warm.FirstErr() != nil {
		fail(warm.FirstErr())
	}
	time.Sleep(1 * time.Second)
	origin := time.Now()
	count := int64(o.rate * (o.warmup + o.seconds))
	first := int64(o.rate * o.warmup)
	h := histogram()
	ctx, cancel := context.WithTimeout(
		context.Background(),
		time.Duration((o.warmup+o.seconds+15)*float64(time.Second)),
	)
	defer cancel()
	var consuming sync.WaitGroup
	var lock sync.Mutex
	consume := func(consumer *kgo.Client) {
		defer consuming.Done()
		seen := int64(0)
		for seen < count && ctx.Err() == nil {
			fetches := consumer.PollFetches(ctx)
			arrived := time.Now()
			fetches.EachRecord(func(r *kgo.Record) {
				n := int64(binary.BigEndian.Uint64(r.Value))
				if n == 0 {
					return
				}
				seen++
				if n > first {
					intended := origin.Add(time.Duration(float64(n-1) / o.rate * float64(time.Second)))
					lock.Lock()
					_ = h.RecordValue(max(1, arrived.Sub(intended).Microseconds()))
					lock.Unlock()
				}
			})
		}
	}
	for _, consumer := range consumers {
		consuming.Add(1)
		go consume(consumer)
	}
	for n := int64(1); n <= count; n++ {
		intended := origin.Add(time.Duration(float64(n-1) / o.rate * float64(time.Second)))
		if wait := time.Until(intended); wait > 50*time.Microsecond {
			time.Sleep(wait)
		}
		body := make([]byte, o.size)
		binary.BigEndian.PutUint64(body, uint64(n))
		client.Produce(
			ctx,
			&kgo.Record{Value: body, Partition: int32(n % int64(o.partitions))},
			func(_ *kgo.Record, err error) {
				if err != nil {
					failed.Add(1)
				}
			},
		)
	}
	_ = client.Flush(ctx)
	consuming.Wait()
	report("e2e", h, o.seconds, failed.Load())
}
