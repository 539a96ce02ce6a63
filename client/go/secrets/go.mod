module datum.dev/client/go/secrets

go 1.27

require filippo.io/age v1.4.0

require (
	filippo.io/hpke v0.4.0 // indirect
	golang.org/x/crypto v0.62.0 // indirect
	golang.org/x/sys v0.51.0 // indirect
)
