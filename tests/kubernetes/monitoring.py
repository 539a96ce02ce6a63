# SPDX-License-Identifier: Apache-2.0
"""A real Prometheus, with a stand-in for its operator."""

import json
import re
from contextlib import AbstractContextManager
from urllib.parse import quote

import web
from api import Object
from commands import CHECKOUT, running
from release import Release

META = "__meta_kubernetes_"


def scrape_job(release: Release, monitor: Object) -> Object:
    (endpoint,) = monitor["spec"]["endpoints"]
    wanted = {"service_label_" + re.sub(r"\W", "_", label): value
              for label, value in monitor["spec"]["selector"]["matchLabels"].items()}
    rules = [{"action": "keep", "source_labels": [META + label], "regex": value}
             for label, value in {**wanted, "endpoint_port_name": endpoint["port"]}.items()]
    rules += [{"source_labels": [META + source], "target_label": target} for source, target in (
        ("namespace", "namespace"), ("service_name", "service"), ("service_name", "job"))]
    rules += [{key.replace("Label", "_label"): value for key, value in rule.items()}
              for rule in endpoint["relabelings"]]
    return {"job_name": monitor["metadata"]["name"], "relabel_configs": rules,
            "static_configs": targets(release)}


def targets(release: Release) -> list[Object]:
    """Debian's Prometheus cannot discover them in Kubernetes."""
    return [{"targets": [f"{address['ip']}:{port['port']}"], "labels": {
                META + "namespace": release.namespace, META + "service_name": name,
                META + "pod_name": address["targetRef"]["name"],
                META + "endpoint_port_name": port["name"],
                **{META + "service_label_" + re.sub(r"\W", "_", label): value
                   for label, value in endpoints["metadata"]["labels"].items()}}}
            for name, endpoints in release.objects("endpoints").items()
            for subset in endpoints["subsets"]
            for address in subset["addresses"] for port in subset["ports"]]


def prometheus(release: Release, address: str) -> AbstractContextManager[None]:
    monitors = release.objects("servicemonitors", "apis/monitoring.coreos.com/v1")
    (release.home / "prometheus.json").write_text(json.dumps({
        "global": {"scrape_interval": "2s", "evaluation_interval": "2s"},
        "rule_files": [str(CHECKOUT / "docs/operations/alerts.yaml")],
        "scrape_configs": [scrape_job(release, monitor) for monitor in monitors.values()]}))
    return running(release.home / "prometheus.log", "prometheus", "--config.file=prometheus.json",
                   "--storage.tsdb.path=series", f"--web.listen-address={address}")


def labels(address: str, query: str, label: str) -> list[str]:
    """Its value in each series of the result. There are none while Prometheus starts."""
    status, text = web.request(f"http://{address}/api/v1/query?query={quote(query)}")
    series = json.loads(text)["data"]["result"] if status == 200 else []
    return sorted(one["metric"][label] for one in series)
