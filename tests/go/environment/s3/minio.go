// SPDX-License-Identifier: Apache-2.0

package s3

import (
	"context"
	"crypto/md5"
	"encoding/base64"
	"fmt"
	"net/http"
	"testing"

	"datum.dev/tests/launcher"
	"datum.dev/tests/must"
)

const retention = `<ObjectLockConfiguration><ObjectLockEnabled>Enabled</ObjectLockEnabled>
<Rule><DefaultRetention><Mode>COMPLIANCE</Mode><Days>1</Days></DefaultRetention></Rule>
</ObjectLockConfiguration>`

// StartMinIO runs this program for one test. With Object Lock, Bucket keeps each version for a day.
func StartMinIO(t testing.TB, program string, hasObjectLock bool) *Server {
	address := fmt.Sprint("127.0.0.1:", must.Return[[]int](t)(launcher.FreePorts(1))[0])
	home := t.TempDir()
	s := &Server{Endpoint: Endpoint("http://" + address), home: home, admin: User,
		process: launcher.Program("minio", program, home,
			[]string{"server", "--quiet", "--address=" + address, home + "/data"},
			[]string{"HOME=" + home, "MINIO_ROOT_USER=" + User.ID, "MINIO_ROOT_PASSWORD=" + User.Secret,
				"MINIO_BROWSER=off", "MINIO_UPDATE=off"})}
	must.Succeed(t, s.process.Launch())
	t.Cleanup(s.Close)
	must.Eventually(t, "MinIO makes the bucket", func(ctx context.Context) error {
		header := http.Header{"X-Amz-Bucket-Object-Lock-Enabled": {fmt.Sprint(hasObjectLock)}}
		if _, err := s.do(ctx, "PUT", "", "", header); err != nil {
			return must.NotYet("%v\n%s", err, s.process.LogTail(10))
		}
		return nil
	})
	if hasObjectLock {
		sum := md5.Sum([]byte(retention))
		must.Return[string](t)(s.do(t.Context(), "PUT", "?object-lock", retention,
			http.Header{"Content-Md5": {base64.StdEncoding.EncodeToString(sum[:])}}))
	}
	return s
}
