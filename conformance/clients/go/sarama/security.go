package main

import (
	"crypto/sha256"
	"crypto/sha512"
	"os"

	"conformance"

	"github.com/IBM/sarama"
	"github.com/xdg-go/scram"
)

var scramHashes = map[string]scram.HashGeneratorFcn{"SCRAM-SHA-256": sha256.New, "SCRAM-SHA-512": sha512.New}

// secure adds conformance.Security to a configuration.
func secure(config *sarama.Config) {
	login := conformance.Security
	config.Net.TLS.Config = login.TLS()
	config.Net.TLS.Enable = config.Net.TLS.Config != nil
	sasl := &config.Net.SASL
	sasl.Enable, sasl.Mechanism = login.Mechanism != "", sarama.SASLMechanism(login.Mechanism)
	sasl.User, sasl.Password = login.User, login.Password
	sasl.TokenProvider = tokenProvider{}
	sasl.SCRAMClientGeneratorFunc = func() sarama.SCRAMClient { return &scramClient{hash: scramHashes[login.Mechanism]} }
}

// authenticate makes a single login attempt, unlike the other operations, which retry many times.
func authenticate(*conformance.Request) (any, error) {
	config := settings()
	config.Metadata.Retry.Max = 0
	client, err := sarama.NewClient([]string{os.Args[1]}, config)
	if err != nil {
		return nil, err
	}
	return nil, client.Close()
}

type tokenProvider struct{}

func (tokenProvider) Token() (*sarama.AccessToken, error) {
	token, err := conformance.Security.Token()
	return &sarama.AccessToken{Token: token}, err
}

// scramClient adapts the SCRAM library that sarama's examples use, because sarama has no SCRAM implementation.
type scramClient struct {
	hash scram.HashGeneratorFcn
	*scram.ClientConversation
}

func (c *scramClient) Begin(user, password, authorizationID string) error {
	client, err := c.hash.NewClient(user, password, authorizationID)
	if err == nil {
		c.ClientConversation = client.NewConversation()
	}
	return err
}
