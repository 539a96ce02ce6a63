# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash
#
# The verb `kubernetes` of tools/dev, which sources this file.

readonly KUBERNETES_TOOLS=(kubernetes-helm=4.2.0 kubernetes-client=1.34.3 kubernetes-server=1.34.3
  coredns=1.8.4 traefik=3.7.1)
readonly CERT_MANAGER=github.com/cert-manager/cert-manager@v1.21.3
readonly PROMETHEUS_OPERATOR=github.com/prometheus-operator/prometheus-operator@v0.92.1
# Version 0.2.0.
readonly FIRST_CHART=852a2f5164b280c81499a3f67d1163d69ac778e7

kubernetes_usage() {
  cat <<'END'
usage: tools/dev kubernetes [PART...] [--jobs N] [--packages DIRECTORY] [--feature-gates LIST]
       tools/dev kubernetes --list

  Runs the jobs of docs/operations/kubernetes.md under a writing client, with Helm and Kubernetes's
  control plane in a network of their own (tests/kubernetes). Needs root, micromamba, and about
  3 GB of memory for each job.
  PART                  only the scenarios whose names have this part
  --list                print the names
  --jobs N              scenarios that run at the same time (4)
  --packages DIRECTORY  use these packages, and build none
  --feature-gates LIST  for the API server and the controller manager
END
}

find_kubernetes_tools() {
  local directory
  directory=$TOOLS_DIRECTORY/kubernetes-$(sha256sum <<<"${KUBERNETES_TOOLS[*]}" | cut -c-12)
  if [ ! -f "$directory/complete" ]; then
    command -v micromamba >/dev/null || fail "kubernetes needs micromamba in PATH"
    micromamba create --quiet --yes --prefix "$directory" --override-channels -c conda-forge \
      "${KUBERNETES_TOOLS[@]}"
    python3 -m pip install --quiet --upgrade --target "$directory/python" PyYAML==6.0.5
    touch "$directory/complete"
  fi
  tools/setup/install tests/kubernetes/debian_packages.txt packaging/debian_packages.txt
  # shellcheck source=tests/go/find_go.sh
  source tests/go/find_go.sh
  # shellcheck source=tests/find_seaweedfs.sh
  source tests/find_seaweedfs.sh
  # shellcheck source=tests/alerts/find_promtool.sh
  source tests/alerts/find_promtool.sh
  take prometheus prometheus
  export PATH=$directory/bin:$prometheus_tools/usr/bin:$PATH:/usr/sbin PYTHONPATH=$directory/python
}

run_kubernetes() {
  local packages='' arguments=() old=$TOOLS_DIRECTORY/releases/$FIRST_CHART modules crds
  while [ $# -gt 0 ]; do
    case "$1" in
      --list) exec python3 -B tests/kubernetes/run.py --list ;;
      --packages) packages=$(value_of "$@") || exit 2; shift ;;
      *) arguments+=("$1") ;;
    esac
    shift
  done
  # Checks the names before the build, which takes minutes.
  python3 -B tests/kubernetes/run.py --list "${arguments[@]}" >/dev/null
  [ "$(id -u)" = 0 ] || fail "kubernetes needs root"
  [ -n "$packages" ] || run_package --quick
  find_kubernetes_tools
  build_release $FIRST_CHART "$old"
  [ -d "$old/packages" ] || python3 -B tests/kubernetes/old_packages.py "$old" "$old/packages"
  # The CRDs are part of these Go modules.
  go -C / mod download $CERT_MANAGER $PROMETHEUS_OPERATOR
  modules=$(go env GOMODCACHE)
  crds=$modules/$PROMETHEUS_OPERATOR/example/prometheus-operator-crd
  # All programs end with this process.
  exec unshare --net --mount --pid --mount-proc --kill-child python3 -B -u \
    tests/kubernetes/run.py "--packages=$(readlink -f "${packages:-dist}")" \
    "--old-packages=$old/packages" "--definition=$crds/monitoring.coreos.com_servicemonitors.yaml" \
    "--definition=$modules/$CERT_MANAGER/deploy/crds/cert-manager.io_certificates.yaml" \
    "${arguments[@]}"
}
