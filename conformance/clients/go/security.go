package conformance

import (
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"strings"
)

// Login describes how a client connects. The zero value means plaintext. See harness/security/logins.py.
type Login struct {
	// The paths of PEM files.
	CA, Cert, Key string
	// With OAUTHBEARER, User and Password are the client's credentials at the token endpoint.
	Mechanism, User, Password string
	TokenURL                  string `json:"token_url"`
}

// Security is the login of every client in this process.
var Security = readLogin()

func readLogin() (login Login) {
	if text, ok := os.LookupEnv("CLIENT_SECURITY"); ok {
		if err := json.Unmarshal([]byte(text), &login); err != nil {
			panic(err)
		}
	}
	return login
}

// TLS returns the TLS configuration, or nil if the login does not use TLS.
func (l Login) TLS() *tls.Config {
	if l.CA == "" {
		return nil
	}
	roots, err := os.ReadFile(l.CA)
	if err != nil {
		panic(err)
	}
	config := &tls.Config{RootCAs: x509.NewCertPool()}
	config.RootCAs.AppendCertsFromPEM(roots)
	if l.Cert != "" {
		certificate, err := tls.LoadX509KeyPair(l.Cert, l.Key)
		if err != nil {
			panic(err)
		}
		config.Certificates = []tls.Certificate{certificate}
	}
	return config
}

// Token requests an access token with the client credentials grant.
func (l Login) Token() (string, error) {
	request, err := http.NewRequest(http.MethodPost, l.TokenURL, strings.NewReader("grant_type=client_credentials"))
	if err != nil {
		return "", err
	}
	request.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	request.SetBasicAuth(l.User, l.Password)
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		return "", err
	}
	defer response.Body.Close()
	if response.StatusCode != http.StatusOK {
		return "", fmt.Errorf("the token endpoint responded with status %d", response.StatusCode)
	}
	var body struct {
		AccessToken string `json:"access_token"`
	}
	err = json.NewDecoder(response.Body).Decode(&body)
	return body.AccessToken, err
}
