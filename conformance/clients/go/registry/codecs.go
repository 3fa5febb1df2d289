package main

import (
	"encoding/base64"
	"encoding/json"
	"fmt"

	"github.com/hamba/avro/v2"
	"github.com/twmb/franz-go/pkg/sr"
	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protodesc"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/reflect/protoregistry"
	"google.golang.org/protobuf/types/descriptorpb"
	"google.golang.org/protobuf/types/dynamicpb"
)

// codec converts between a record as JSON and its payload.
type codec interface {
	encode(record []byte) ([]byte, error)
	decode(payload []byte) ([]byte, error)
}

// newCodec builds a codec from the schema and its direct references. The index selects a top-level Protobuf message.
func (s *session) newCodec(schema sr.Schema, index []int) (codec, error) {
	references := map[string]string{}
	for _, reference := range schema.References {
		target, err := s.registry.SchemaByVersion(s.lookupContext(), reference.Subject, reference.Version)
		if err != nil {
			return nil, err
		}
		references[reference.Name] = target.Schema.Schema
	}
	switch schema.Type {
	case sr.TypeAvro:
		return newAvroCodec(schema.Schema, references)
	case sr.TypeProtobuf:
		return newProtobufCodec(schema.Schema, references, index[0])
	default:
		return jsonCodec{}, nil
	}
}

type avroCodec struct{ schema avro.Schema }

// avroOrder gives the fields their Go types. Decoding JSON into a map would make the ID a float.
type avroOrder struct {
	ID      int    `avro:"id" json:"id"`
	Item    string `avro:"item" json:"item"`
	Address struct {
		City string `avro:"city" json:"city"`
	} `avro:"address" json:"address"`
	Tags map[string]string `avro:"tags" json:"tags"`
	Note string            `avro:"note" json:"note"`
}

func newAvroCodec(text string, references map[string]string) (codec, error) {
	names := &avro.SchemaCache{}
	for _, reference := range references {
		if _, err := avro.ParseWithCache(reference, "", names); err != nil {
			return nil, err
		}
	}
	schema, err := avro.ParseWithCache(text, "", names)
	return avroCodec{schema}, err
}

func (c avroCodec) encode(record []byte) ([]byte, error) {
	var order avroOrder
	if err := json.Unmarshal(record, &order); err != nil {
		return nil, err
	}
	return avro.Marshal(c.schema, order)
}

func (c avroCodec) decode(payload []byte) ([]byte, error) {
	var order avroOrder
	if err := avro.Unmarshal(c.schema, payload, &order); err != nil {
		return nil, err
	}
	return json.Marshal(order)
}

type protobufCodec struct {
	message protoreflect.MessageDescriptor
}

func newProtobufCodec(serialized string, references map[string]string, index int) (codec, error) {
	files := &protoregistry.Files{}
	for name, reference := range references {
		if _, err := addFile(files, name, reference); err != nil {
			return nil, err
		}
	}
	file, err := addFile(files, "root.proto", serialized)
	if err != nil {
		return nil, err
	}
	if index < 0 || index >= file.Messages().Len() {
		return nil, fmt.Errorf("the schema has no message with index %d", index)
	}
	return protobufCodec{file.Messages().Get(index)}, nil
}

// addFile decodes a base64 FileDescriptorProto, resolves its imports and registers it in files.
func addFile(files *protoregistry.Files, name, serialized string) (protoreflect.FileDescriptor, error) {
	data, err := base64.StdEncoding.DecodeString(serialized)
	if err != nil {
		return nil, err
	}
	descriptor := &descriptorpb.FileDescriptorProto{}
	if err := proto.Unmarshal(data, descriptor); err != nil {
		return nil, err
	}
	descriptor.Name = &name
	file, err := protodesc.NewFile(descriptor, files)
	if err != nil {
		return nil, err
	}
	return file, files.RegisterFile(file)
}

func (c protobufCodec) encode(record []byte) ([]byte, error) {
	message := dynamicpb.NewMessage(c.message)
	if err := protojson.Unmarshal(record, message); err != nil {
		return nil, err
	}
	return proto.Marshal(message)
}

func (c protobufCodec) decode(payload []byte) ([]byte, error) {
	message := dynamicpb.NewMessage(c.message)
	if err := proto.Unmarshal(payload, message); err != nil {
		return nil, err
	}
	return protojson.Marshal(message)
}

type jsonCodec struct{}

func (jsonCodec) encode(record []byte) ([]byte, error)  { return record, nil }
func (jsonCodec) decode(payload []byte) ([]byte, error) { return payload, nil }
