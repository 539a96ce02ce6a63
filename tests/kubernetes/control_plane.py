# SPDX-License-Identifier: Apache-2.0
"""Kubernetes's own programs. They end with the run's process namespace."""

from pathlib import Path

from api import Api
from authority import Authority
from commands import run, start, until
from network import NODE_ADDRESS, SERVICE_RANGE

API_NAME = "kubernetes.default.svc.cluster.local"
# Many clusters cache answers for 30 s. Here only one scenario does, because it takes long.
COREFILE = """
cached-names-helm.svc.cluster.local {
    kubernetes cluster.local {
        kubeconfig kubeconfig test
        ttl 30
    }
    cache 30
}
cluster.local {
    kubernetes {
        kubeconfig kubeconfig test
    }
}
. {
    template ANY ANY {
        rcode NXDOMAIN
    }
}
"""


def launch(work: Path, store: Path, definitions: list[Path], gates: str) -> Api:
    """`store` is the datum-server that holds Kubernetes's objects."""
    files = Authority(work / "api-ca").issue(
        ["IP:127.0.0.1", f"IP:{NODE_ADDRESS}", f"DNS:{API_NAME}"])
    api = Api(files / "ca.crt")
    config = api.write_config(work / "kubeconfig")
    (work / "tokens").write_text(f"{api.token},test,test,system:masters\n")
    start(work / "store.log", store, "--data-dir=store")
    start(work / "api.log", "kube-apiserver", "--etcd-servers=http://127.0.0.1:2379",
          f"--advertise-address={NODE_ADDRESS}", f"--service-account-issuer=https://{API_NAME}",
          f"--tls-cert-file={files}/tls.crt", f"--tls-private-key-file={files}/tls.key",
          "--token-auth-file=tokens", "--authorization-mode=RBAC",
          f"--service-account-key-file={files}/tls.crt",
          f"--service-cluster-ip-range={SERVICE_RANGE}",
          f"--service-account-signing-key-file={files}/tls.key", f"--feature-gates={gates}")
    until("the API server is ready", lambda: api.send("GET", "/readyz").status == 200)
    for definition in definitions:
        run("kubectl", f"--kubeconfig={config}", "create", "-f", definition)
    api.call("POST", "/api/v1/nodes", {
        "metadata": {"name": "node"},
        "status": {"addresses": [{"type": "InternalIP", "address": NODE_ADDRESS}]}})
    # The node sends no heartbeats.
    start(work / "controllers.log", "kube-controller-manager", f"--kubeconfig={config}",
          "--leader-elect=false", "--secure-port=0", "--controllers=*,-node-lifecycle-controller",
          f"--flex-volume-plugin-dir={work}/plugins", "--pvclaimbinder-sync-period=2s",
          f"--root-ca-file={files}/ca.crt", f"--feature-gates={gates}")
    # The size of the table of connections is a setting of the whole machine. 0 leaves it alone.
    start(work / "proxy.log", "kube-proxy", f"--kubeconfig={config}", "--hostname-override=node",
          "--conntrack-max-per-core=0")
    (work / "Corefile").write_text(COREFILE)
    start(work / "dns.log", "coredns")
    until("the controllers run", lambda: api.send(
        "GET", "/api/v1/namespaces/default/serviceaccounts/default").status == 200)
    return api
