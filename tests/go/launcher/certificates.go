// SPDX-License-Identifier: Apache-2.0

package launcher

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"errors"
	"math/big"
	"net"
	"os"
	"path/filepath"
	"time"
)

// Certificates are PEM files for tests: one CA, and a certificate for each side. The server's
// certificate also works between members, because it is valid for clients too.
type Certificates struct {
	CA                string // path of the CA's certificate
	ServerCertificate string
	ServerKey         string
	ClientCertificate string
	ClientKey         string

	forClients *tls.Config
}

// NewCertificates writes new certificates to a directory. The server's certificate is valid for
// localhost, 127.0.0.1, ::1 and `hosts`, which are names or addresses.
func NewCertificates(directory string, hosts ...string) (*Certificates, error) {
	if err := os.MkdirAll(directory, 0o700); err != nil {
		return nil, err
	}
	path := func(name string) string { return filepath.Join(directory, name) }
	made := &Certificates{path("ca.crt"), path("server.crt"), path("server.key"),
		path("client.crt"), path("client.key"), nil}
	ca, caKey, err := writeCertificate(made.CA, path("ca.key"), &x509.Certificate{
		Subject: pkix.Name{CommonName: "test-ca"}, IsCA: true, BasicConstraintsValid: true,
		KeyUsage: x509.KeyUsageCertSign | x509.KeyUsageCRLSign}, nil, nil)
	if err != nil {
		return nil, err
	}
	server := &x509.Certificate{Subject: pkix.Name{CommonName: "test-server"},
		KeyUsage:    x509.KeyUsageDigitalSignature,
		ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth, x509.ExtKeyUsageClientAuth}}
	for _, host := range append([]string{"localhost", "127.0.0.1", "::1"}, hosts...) {
		if address := net.ParseIP(host); address != nil {
			server.IPAddresses = append(server.IPAddresses, address)
		} else {
			server.DNSNames = append(server.DNSNames, host)
		}
	}
	_, _, err = writeCertificate(made.ServerCertificate, made.ServerKey, server, ca, caKey)
	if err != nil {
		return nil, err
	}
	_, _, err = writeCertificate(made.ClientCertificate, made.ClientKey, &x509.Certificate{
		Subject: pkix.Name{CommonName: "test-client"}, KeyUsage: x509.KeyUsageDigitalSignature,
		ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageClientAuth}}, ca, caKey)
	if err != nil {
		return nil, err
	}
	made.forClients, err = clientConfig(made)
	return made, err
}

// CopyTo writes the files of all certificates to another directory, so that a test can change them
// for one member.
func (c *Certificates) CopyTo(directory string) (*Certificates, error) {
	if err := os.MkdirAll(directory, 0o700); err != nil {
		return nil, err
	}
	copied := *c
	for _, path := range []*string{&copied.CA, &copied.ServerCertificate, &copied.ServerKey,
		&copied.ClientCertificate, &copied.ClientKey} {
		content, err := os.ReadFile(*path)
		if err != nil {
			return nil, err
		}
		*path = filepath.Join(directory, filepath.Base(*path))
		if err := os.WriteFile(*path, content, 0o600); err != nil {
			return nil, err
		}
	}
	return &copied, nil
}

// ForClients returns the configuration of a client that trusts the CA and has a certificate.
func (c *Certificates) ForClients() *tls.Config { return c.forClients.Clone() }

// ServerFlags returns the flags of a member that uses TLS with clients and members, and wants a
// certificate from both.
func (c *Certificates) ServerFlags() []string {
	return []string{
		"--cert-file=" + c.ServerCertificate, "--key-file=" + c.ServerKey,
		"--trusted-ca-file=" + c.CA, "--client-cert-auth=true",
		"--peer-cert-file=" + c.ServerCertificate, "--peer-key-file=" + c.ServerKey,
		"--peer-trusted-ca-file=" + c.CA, "--peer-client-cert-auth=true",
	}
}

// ClientNamed returns the configuration of a client whose certificate has this common name.
func (c *Certificates) ClientNamed(name string) (*tls.Config, error) {
	authority, err := c.authority()
	if err != nil {
		return nil, err
	}
	directory := filepath.Dir(c.CA)
	path, keyPath := filepath.Join(directory, name+".crt"), filepath.Join(directory, name+".key")
	_, _, err = writeCertificate(path, keyPath, &x509.Certificate{
		Subject: pkix.Name{CommonName: name}, KeyUsage: x509.KeyUsageDigitalSignature,
		ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageClientAuth}},
		authority.Leaf, authority.PrivateKey.(*ecdsa.PrivateKey))
	if err != nil {
		return nil, err
	}
	own, err := tls.LoadX509KeyPair(path, keyPath)
	if err != nil {
		return nil, err
	}
	client := c.ForClients()
	client.Certificates = []tls.Certificate{own}
	return client, nil
}

// PeerFlagsFor returns the flags of a member whose certificate has only this IP address.
func (c *Certificates) PeerFlagsFor(address string) ([]string, error) {
	authority, err := c.authority()
	if err != nil {
		return nil, err
	}
	path := filepath.Join(filepath.Dir(c.CA), address)
	_, _, err = writeCertificate(path+".crt", path+".key", &x509.Certificate{
		Subject: pkix.Name{CommonName: address}, IPAddresses: []net.IP{net.ParseIP(address)}},
		authority.Leaf, authority.PrivateKey.(*ecdsa.PrivateKey))
	return []string{"--peer-cert-file=" + path + ".crt", "--peer-key-file=" + path + ".key"}, err
}

// WriteRevocations writes the CA's list of revoked certificates. It has only that of `client`.
func (c *Certificates) WriteRevocations(path string, client *tls.Config) error {
	authority, err := c.authority()
	if err != nil {
		return err
	}
	revoked, err := x509.ParseCertificate(client.Certificates[0].Certificate[0])
	if err != nil {
		return err
	}
	now := time.Now()
	list, err := x509.CreateRevocationList(rand.Reader, &x509.RevocationList{
		Number: big.NewInt(1), ThisUpdate: now.Add(-time.Hour), NextUpdate: now.Add(time.Hour),
		RevokedCertificateEntries: []x509.RevocationListEntry{
			{SerialNumber: revoked.SerialNumber, RevocationTime: now.Add(-time.Hour)}},
	}, authority.Leaf, authority.PrivateKey.(*ecdsa.PrivateKey))
	if err != nil {
		return err
	}
	return writePEM(path, "X509 CRL", list)
}

// authority returns the CA with its key.
func (c *Certificates) authority() (tls.Certificate, error) {
	authority, err := tls.LoadX509KeyPair(c.CA, filepath.Join(filepath.Dir(c.CA), "ca.key"))
	if err != nil {
		return authority, err
	}
	authority.Leaf, err = x509.ParseCertificate(authority.Certificate[0])
	return authority, err
}

// writeCertificate completes and signs `wanted`. Without an issuer it signs itself.
func writeCertificate(path, keyPath string, wanted, issuer *x509.Certificate,
	issuerKey *ecdsa.PrivateKey) (*x509.Certificate, *ecdsa.PrivateKey, error) {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return nil, nil, err
	}
	if wanted.SerialNumber, err = rand.Int(rand.Reader, big.NewInt(1<<62)); err != nil {
		return nil, nil, err
	}
	wanted.NotBefore = time.Now().Add(-time.Hour)
	wanted.NotAfter = time.Now().Add(24 * time.Hour)
	if issuer == nil {
		issuer, issuerKey = wanted, key
	}
	signed, err := x509.CreateCertificate(rand.Reader, wanted, issuer, &key.PublicKey, issuerKey)
	if err != nil {
		return nil, nil, err
	}
	// PKCS #8, because Java reads no other format.
	encodedKey, err := x509.MarshalPKCS8PrivateKey(key)
	if err != nil {
		return nil, nil, err
	}
	err = errors.Join(writePEM(path, "CERTIFICATE", signed), writePEM(keyPath, "PRIVATE KEY", encodedKey))
	if err != nil {
		return nil, nil, err
	}
	parsed, err := x509.ParseCertificate(signed)
	return parsed, key, err
}

func writePEM(path, kind string, content []byte) error {
	return os.WriteFile(path, pem.EncodeToMemory(&pem.Block{Type: kind, Bytes: content}), 0o600)
}

func clientConfig(made *Certificates) (*tls.Config, error) {
	own, err := tls.LoadX509KeyPair(made.ClientCertificate, made.ClientKey)
	if err != nil {
		return nil, err
	}
	authority, err := os.ReadFile(made.CA)
	if err != nil {
		return nil, err
	}
	trusted := x509.NewCertPool()
	if !trusted.AppendCertsFromPEM(authority) {
		return nil, errors.New("no certificate in " + made.CA)
	}
	return &tls.Config{Certificates: []tls.Certificate{own}, RootCAs: trusted}, nil
}
