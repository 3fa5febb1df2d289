// The agent for franz-go's schema registry client. The arguments are the bootstrap address and the registry's URL.
// harness/registry/clients.py describes the requests.
package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"time"

	"conformance"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sr"
)

const timeout = 30 * time.Second

var header sr.ConfluentHeader

// session holds the clients for one request.
type session struct {
	ctx      context.Context
	kafka    *kgo.Client
	registry *sr.Client
	format   sr.SchemaType
}

func main() {
	conformance.Serve(map[string]func(*conformance.Request) (any, error){
		"write": withSession((*session).write),
		"read":  withSession((*session).read),
	})
}

func withSession(operation func(*session, *conformance.Request) (any, error)) func(*conformance.Request) (any, error) {
	return func(r *conformance.Request) (any, error) {
		ctx, cancel := context.WithTimeout(context.Background(), timeout)
		defer cancel()
		s := &session{ctx: ctx}
		err := s.format.UnmarshalText([]byte(r.Schema.Format))
		if err != nil {
			return nil, err
		}
		if s.registry, err = sr.NewClient(sr.URLs(os.Args[2])); err != nil {
			return nil, err
		}
		if s.kafka, err = kgo.NewClient(kgo.SeedBrokers(os.Args[1])); err != nil {
			return nil, err
		}
		defer s.kafka.Close()
		result, err := operation(s, r)
		var rejection *sr.ResponseError
		if errors.As(err, &rejection) {
			fmt.Fprintln(os.Stderr, rejection.URL, rejection)
			return nil, fmt.Errorf("status %d", rejection.StatusCode)
		}
		return result, err
	}
}

func (s *session) write(r *conformance.Request) (any, error) {
	registered, err := s.registry.CreateSchema(s.ctx, r.Topic+"-value", sr.Schema{Schema: r.Schema.Text, Type: s.format})
	if err != nil {
		return nil, err
	}
	var index []int
	if s.format == sr.TypeProtobuf {
		index = []int{0}
	}
	// Build the codec from the schema that the registry returns, as a reader would.
	stored, err := s.registry.SchemaByID(s.lookupContext(), registered.ID)
	if err != nil {
		return nil, err
	}
	codec, err := s.newCodec(stored, index)
	if err != nil {
		return nil, err
	}
	for _, order := range r.Orders {
		prefix, err := header.AppendEncode(nil, registered.ID, index)
		if err != nil {
			return nil, err
		}
		payload, err := codec.encode(order)
		if err != nil {
			return nil, err
		}
		record := &kgo.Record{Topic: r.Topic, Value: append(prefix, payload...)}
		if err := s.kafka.ProduceSync(s.ctx, record).FirstErr(); err != nil {
			return nil, err
		}
	}
	return nil, nil
}

func (s *session) read(r *conformance.Request) (any, error) {
	s.kafka.AddConsumePartitions(map[string]map[int32]kgo.Offset{r.Topic: {0: kgo.NewOffset().AtStart()}})
	var orders []json.RawMessage
	for len(orders) < r.Count {
		fetches := s.kafka.PollFetches(s.ctx)
		if err := fetches.Err(); err != nil {
			return nil, err
		}
		for _, record := range fetches.Records() {
			order, err := s.decode(record)
			if err != nil {
				return nil, err
			}
			orders = append(orders, order)
		}
	}
	return orders, nil
}

func (s *session) decode(record *kgo.Record) (json.RawMessage, error) {
	// The schema may be identified in a record header instead of in a prefix of the value.
	var framed []byte
	for _, h := range record.Headers {
		if h.Key == "__value_schema_id" {
			framed = append(framed, h.Value...)
		}
	}
	id, guid, payload, err := header.DecodeIDOrGUID(append(framed, record.Value...))
	if err != nil {
		return nil, err
	}
	var index []int
	if s.format == sr.TypeProtobuf {
		if index, payload, err = header.DecodeIndex(payload, 1); err != nil {
			return nil, err
		}
	}
	schema, err := s.lookUp(id, guid)
	if err != nil {
		return nil, err
	}
	codec, err := s.newCodec(schema, index)
	if err != nil {
		return nil, err
	}
	return codec.decode(payload)
}

func (s *session) lookUp(id int, guid string) (sr.Schema, error) {
	if guid == "" {
		return s.registry.SchemaByID(s.lookupContext(), id)
	}
	found, err := s.registry.SchemaByGUID(s.lookupContext(), guid)
	return found.Schema, err
}

// lookupContext asks for Protobuf schemas as descriptors, because Go's Protobuf library cannot parse their text.
func (s *session) lookupContext() context.Context {
	if s.format == sr.TypeProtobuf {
		return sr.WithParams(s.ctx, sr.Format("serialized"))
	}
	return s.ctx
}
