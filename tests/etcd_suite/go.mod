module datum.dev/etcd_suite

go 1.27

require (
	go.etcd.io/etcd/etcdctl/v3 v3.7.4
	go.etcd.io/etcd/etcdutl/v3 v3.7.4
	go.etcd.io/etcd/server/v3 v3.7.4
	go.etcd.io/etcd/tests/v3 v3.7.4
	go.etcd.io/etcd/v3 v3.7.1 // only for tools/benchmark; the proxy may lack newer versions
)
