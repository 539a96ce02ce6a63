// SPDX-License-Identifier: Apache-2.0

package rootpassword

import (
	"testing"

	"datum.dev/tests/launcher"
	"datum.dev/tests/must"
)

func TestFlagsOverrideTheVariablesOfAPod(t *testing.T) {
	other := newScene(t, 1)
	s := &scene{T: t, Cluster: must.Return[*launcher.Cluster](t)(launcher.StartWith(
		launcher.Options{Members: 1, Binary: launcher.ServerBinary(), TLS: true}))}
	s.EndWith(t)
	s.restartWithFlag()
	s.variables = []string{"ETCDCTL_USER=root", "DATUMCTL_PASSWORD_FILE=" + s.file(s.Member(0)),
		"ETCDCTL_CACERT=" + s.Certificates.CA, "ETCDCTL_CERT=" + s.Certificates.ClientCertificate,
		"ETCDCTL_KEY=" + s.Certificates.ClientKey}
	s.run("user add ann:" + second)
	s.run("--user=root endpoint health --cluster")
	s.run("limit set ann --user=ann --keys=1")
	s.refuses("--user=ann user get ann", "no password on stdin")
	s.run("--user=ann:" + second + " user get ann")
	s.refuses("--password=wrong get key", "authentication failed")
	s.refuses("--user=root:wrong get key", "authentication failed")
	s.refuses("--password-file= get key", "no password on stdin")
	s.refuses("--user= get key", "permission denied") // as the user of the certificate
	s.run("--cacert= --cert= --key= --user= --endpoints=" + other.Member(0).Endpoint() + " put key value")
	if other.run("get key") == "" {
		t.Error("--endpoints has not replaced its variable")
	}

	s.variables = append(s.variables, "ETCDCTL_PASSWORD=wrong")
	s.input = second + "\r\n"
	s.run("--user=ann --password-file=/dev/stdin user get ann")
	s.refuses("--password=a --password-file=b get key", "cannot be given together")
	s.refuses("--user= --password-file=b get key", "needs --user")
	s.refuses("--password-file=missing get key", "open missing: No such file")
	s.run("--password-file=missing version")
}
