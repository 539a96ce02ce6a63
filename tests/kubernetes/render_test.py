# SPDX-License-Identifier: Apache-2.0
"""The chart's names and values, under `helm template`."""

import re
import shutil
import tempfile
import unittest
from pathlib import Path

import manifests
import yaml
from commands import CHECKOUT, refused, run

CHART = CHECKOUT / "packaging/chart"
EVERYTHING = (
    "readers=1,auth.rootPasswordSecret=a,tls.clientIssuer.name=a,tls.peerIssuer.name=b,"
    "archive.url=s3://a/b,restore.id=1,restore.from=archive,encryption.recipients={age1a},"
    "ingress.host=a,serviceMonitor.enabled=true,networkPolicy.enabled=true")


def render(*values, name="datum", chart=CHART, prefix=""):
    values = ",".join(("image.repository=datum", *values)).split(",")
    return manifests.render(name, chart, *(f"--set={prefix}{value}" for value in values))


def of_kind(objects, *kinds):
    return [one for one in objects.values() if one["kind"] in kinds]


def flags_of(one):
    return one["spec"]["template"]["spec"]["containers"][0]["args"]


class RenderTest(unittest.TestCase):
    def setUp(self):
        self.work = Path(self.enterContext(tempfile.TemporaryDirectory()))

    def parent(self):
        run("helm", "create", self.work / "shop")
        shutil.copytree(CHART, self.work / "shop/charts/datum")
        return {"chart": self.work / "shop", "prefix": "datum."}

    def test_lint(self):
        for values in ("members=3", EVERYTHING):
            run("helm", "lint", "--strict", CHART, f"--set=image.repository=a,{values}")

    def test_what_cannot_change_is_as_in_the_first_chart(self):
        for place in ({}, self.parent()):
            for name in ("shop", "prod", "x" * 52):
                members = render(name=name, **place)[f"StatefulSet/{name}"]
                self.assertIn(f"--initial-cluster-token={name}.default", flags_of(members))
                del members["spec"]["template"]
                self.assertEqual(members["spec"], {
                    "serviceName": f"{name}-members", "replicas": 3,
                    "podManagementPolicy": "Parallel",
                    "selector": {"matchLabels": {"app.kubernetes.io/name": "datum",
                                                 "app.kubernetes.io/instance": name}},
                    "volumeClaimTemplates": [
                        {"metadata": {"name": claim}, "spec": {
                            "accessModes": ["ReadWriteOnce"],
                            "resources": {"requests": {"storage": size}}}}
                        for claim, size in (("data", "8Gi"), ("backups", "16Gi"))]})

    def test_reused_values_of_the_first_chart(self):
        chart = shutil.copytree(CHART, self.work / "datum")
        shutil.copy(CHECKOUT / "tests/kubernetes/testdata/values-0.2.0.yaml", chart / "values.yaml")
        for values in ("podSecurityContext=null,resources=null,image.tag=7", EVERYTHING):
            self.assertEqual(render(values, chart=chart), render(values))

    def test_subchart_leaves_the_parent_its_service(self):
        parent = self.parent()
        for name, owner in (("shop", "shop"), ("my-shop", "shop"), ("prod", "datum")):
            objects = render("enabled=true,global.a=b", EVERYTHING, name=name, **parent)
            self.assertIn(f"Service/{name}-datum", objects)
            selector = objects[f"Service/{name}"]["spec"]["selector"]
            self.assertEqual(selector["app.kubernetes.io/name"], owner)
        self.assertNotIn("Service/a", render("service.releaseAlias=false", name="a", **parent))

    def test_names_are_valid_and_differ_between_releases(self):
        seen = set()
        for name in ("a.b", "a-b", "7", "1e3", "0x1", "true", "null", "no", "x" * 52, "x" * 53,
                     "x" * 52 + "y", "1" * 52, "a." * 26 + "a"):
            objects = render(EVERYTHING, name=name)
            self.assertFalse(seen & objects.keys())
            seen |= objects.keys()
            for one in objects.values():
                self.assertRegex(one["metadata"]["name"], r"^[a-z0-9]([-a-z0-9]{0,61}[a-z0-9])?$")
                for label in one["metadata"]["labels"].values():
                    self.assertRegex(label, r"^\w([-.\w]{0,61}\w)?$")
            for one in of_kind(objects, "Service"):
                self.assertRegex(one["metadata"]["name"], "^[a-z]")
            for one in of_kind(objects, "StatefulSet"):
                self.assertLessEqual(len(one["metadata"]["name"]), 52)
                self.assertIn(f"Service/{one['spec']['serviceName']}", objects)

    def test_cluster_name_is_taken_as_it_is(self):
        for name in ("other", "1a", "x" * 53):
            members = render(f"clusterName={name}")[f"StatefulSet/{name}"]
            self.assertEqual(members["spec"]["serviceName"], f"{name}-members")

    def test_selectors(self):
        objects = render(EVERYTHING, r"podLabels.app\.kubernetes\.io/name=other")
        pods = [one["spec"]["template"]["metadata"]["labels"]
                for one in of_kind(objects, "StatefulSet", "Job")]

        def apps(selector):
            return [labels["app.kubernetes.io/name"] for labels in pods
                    if selector.get("matchLabels", selector).items() <= labels.items()]

        for one in of_kind(objects, "Service", "PodDisruptionBudget", "NetworkPolicy"):
            self.assertEqual(apps(one["spec"].get("selector") or one["spec"]["podSelector"]),
                             ["datum-reader" if "readers" in one["metadata"]["name"] else "datum"])
        own, *others = objects["NetworkPolicy/datum"]["spec"]["ingress"]
        self.assertEqual([apps(source["podSelector"]) for source in own["from"]],
                         [["datum"], ["datum-reader"], ["datum-scale-down"]])
        self.assertEqual([rule["ports"] for rule in others], [[{"port": 2379}], [{"port": 2381}]])

    def test_values_that_no_scenario_sets_have_an_effect(self):
        for value in (
                "image.pullSecrets[0]", "image.pullSecrets[0].name", "clusterDomain",
                "tls.extraHosts[0]", "tls.peerIssuer.kind", "storage.className", "backup.className",
                "service.annotations.a", "ingress.className", "ingress.tlsSecret",
                "ingress.annotations.a", "serviceMonitor.labels.a", "networkPolicy.clients[0].a",
                "networkPolicy.metrics[0].a", "scaleDownJob.podAnnotations.a", "extraArgs[0]",
                "scaleDownJob.resources.a", "extraEnv[0].name", "extraVolumes[0].name",
                "extraVolumeMounts[0].name", "serviceAccountName", "priorityClassName",
                "podLabels.a", "podAnnotations.a", "topologySpreadConstraints[0].a",
                "nodeSelector.a", "tolerations[0].key", "affinity.nodeAffinity.a"):
            self.assertTrue("marker" in str(render(EVERYTHING, f"{value}=marker")), value)

    def test_numbers_from_a_file_stay_whole(self):
        file = self.work / "values.yaml"
        file.write_text("image: {repository: a}\n"
                        "restore: {id: 20260301, from: 's3://a', to: 1000000007, bumpRevision: 0}")
        self.assertLess(
            {"--restore-id=20260301", "--restore-to=1000000007", "--restore-bump-revision=0"},
            set(flags_of(manifests.render("a", CHART, "-f", file)["StatefulSet/a"])))

    def test_no_hook_where_it_cannot_work(self):
        for values in ("image.tag=0.2.0", "scaleDownJob.enabled=false",
                       "members=1,standby.of=s3://a"):
            self.assertEqual(of_kind(render(values), "Job"), [])

    def running(self, ready, *values, strategy=None):
        """A copy of the chart whose lookups find the voters of these values."""
        chart = shutil.copytree(CHART, self.work / "running", dirs_exist_ok=True)
        live = render(*values)["StatefulSet/datum"] | {"status": {"readyReplicas": ready}}
        live["spec"]["updateStrategy"] = strategy or {"type": "RollingUpdate"}
        (chart / "datum").write_text(yaml.safe_dump(live))
        for file in (chart / "templates").iterdir():
            text = re.sub(r'lookup "apps/v1" "StatefulSet" \S+ (\S*\.set)',
                          r"$.Files.Get \1 | fromYaml", file.read_text())
            file.write_text(re.sub(r'lookup "v1" "Pod" \S+ (\S+)',
                                   r"$root.Files.Get \1 | fromYaml", text))
        return chart

    def with_pods(self, states, *values, strategy=None):
        """A letter for each pod: Ready, Unready, Pending, Terminating or Missing."""
        chart = self.running(states.count("R"), f"members={len(states)}", *values,
                             strategy=strategy)
        for ordinal, state in enumerate(states):
            pod = {"metadata": {"deletionTimestamp": "now"} if state == "T" else {}, "status": {}}
            if state != "P":
                pod["status"]["conditions"] = [{"type": "Ready", "status": str(state != "U")},
                                               {"type": "PodScheduled", "status": "True"}]
            (chart / f"datum-{ordinal}").write_text("" if state == "M" else yaml.safe_dump(pod))
        return chart

    def test_rollout_that_would_lose_the_quorum_is_refused(self):
        first = "datum-0 is not ready, so the restart of datum-2 would lose the quorum"
        for states, members, reason in (
                ("URR", 3, first), ("PRR", 3, first), ("TRR", 3, first), ("MRR", 3, first),
                ("URR", 4, first), ("URRRR", 3, first), ("RUR", 3, "datum-1 is not ready"),
                ("RRUR", 4, "restart of datum-3"), ("URURR", 5, "datum-0 and datum-2 are not")):
            with self.subTest(states=states, members=members), refused(reason):
                render(f"members={members},image.tag=7", chart=self.with_pods(states))
        restore = "restore.id=a,restore.from=members"
        with refused(first):
            render(restore, "image.tag=7", chart=self.with_pods("URR", restore))

    def test_rollout_that_loses_no_quorum_goes_on(self):
        for states in ("RRR", "RRU", "U", "RR", "UR", "UUR", "UUU", "URRRR", "URRRU"):
            with self.subTest(states=states):
                render(f"members={len(states)},image.tag=7", chart=self.with_pods(states))
        for values in ("readers=1,ingress.host=a,ingress.allowWithoutRootPassword=true",
                       "members=5", "restore.id=a,restore.from=members"):
            render(values, chart=self.with_pods("URR"))
        for strategy in ({"type": "OnDelete"}, {"rollingUpdate": {"partition": 3}}):
            render("image.tag=7", chart=self.with_pods("URR", strategy=strategy))

    def test_scale_down_without_hook_keeps_the_quorum(self):
        off, chart = "scaleDownJob.enabled=false", self.running(3)
        with refused("from 3 members to 1 would lose the quorum"):
            render(off, "members=1", chart=chart)
        render(off, "members=2", chart=chart)
        render(off, "members=1,restore.id=a,restore.from=members", chart=chart)
        render(off, "members=1", chart=self.running(1))

    def test_ready_voters_must_answer_the_hook(self):
        restore = "restore.id=a,restore.from=members"
        strict = {"pre-upgrade": True, "pre-rollback": False}
        lenient = {"pre-upgrade,pre-rollback": False}
        for live, values, hooks in (
                ([3], "members=1", strict), ([3, restore], f"members=1,{restore}", strict),
                ([0], "members=1", lenient), ([3], f"members=1,{restore}", lenient),
                ([3], "members=3", {"pre-rollback": False})):
            jobs = of_kind(render(values, chart=self.running(*live)), "Job")
            self.assertEqual(hooks, {
                job["metadata"]["annotations"]["helm.sh/hook"]:
                    "--initial-cluster-state=existing" in flags_of(job) for job in jobs})

    def test_values_of_other_charts_get_advice(self):
        for path, advice in yaml.safe_load((CHART / "foreign-values.yaml").read_text()).items():
            with refused(f"{path} is not a value of this chart. Use {advice}."):
                render(f"strict=true,{path}=false")

    def test_unknown_values_get_a_warning(self):
        for path in ("memebrs", "nameOverride", "image.digest", "auth.rbac"):
            self.assertIn(f"# WARNING: {path} is not a value", run(
                "helm", "template", "a", CHART, f"--set=image.repository=a,{path}=false"))
        self.assertEqual(render("strict=true,x-anchor=a", EVERYTHING), render(EVERYTHING))
        self.assertEqual(of_kind(render(EVERYTHING, "ingress.enabled=false"), "Ingress"), [])

    def test_missing_alias_gets_a_warning(self):
        chart = self.parent()["chart"]
        for name in ("shop", "prod"):
            text = run("helm", "template", name, chart, "--set=datum.image.repository=a")
            self.assertEqual("WARNING" in text, name == "shop")

    def test_known_values_are_those_of_the_schema(self):
        schema = yaml.safe_load((CHART / "values.schema.json").read_text())
        sections = {"": schema} | schema["properties"]
        self.assertEqual(yaml.safe_load((CHART / "known-values.yaml").read_text()), {
            name: list(one["properties"]) for name, one in sections.items()
            if "properties" in one and "additionalProperties" not in one})

    def test_sizes_and_ages_keep_their_units(self):
        objects = render("backup.interval=7d,extraArgs[0]=--quota-backend-bytes=1GiB")
        self.assertLess({"--backup-interval=7d", "--quota-backend-bytes=1GiB"},
                        set(flags_of(objects["StatefulSet/datum"])))

    def test_wrong_values(self):
        for values, reason in (
                ("image.repository=", "set image.repository"), ("members=0", "members"),
                ("strict=true,memebrs=5", "memebrs"), ("auth.rbac.create=true", "auth.rbac"),
                ("atuh.rootPasswordSecret=a", "atuh"), ("networkPolicy.enable=true", "enable"),
                ("encryption.recipient={age1a}", "recipient"), ("auth.rootPassword=a", "Secret"),
                ("restore.id=a,restore.from=backups,restore.at=5", "restore.at"),
                ("tls.secret=a", "secret"), ("restore.id=a", "Set both"),
                ("restore.from=members", "Set both"), ("restore.id=a/b,restore.from=a", "pattern"),
                ("restore.id=a,restore.from=members,restore.to=5", "only for backups"),
                ("restore.id=a,restore.from=backup", "must be members"),
                ("restore.id=a,restore.from=member:datum-3", "names no pod"),
                ("restore.id=a,restore.from=archive", "needs archive.url"),
                ("restore.id=a,restore.from=backups,backup.enabled=false", "needs backup.enabled"),
                ("standby.of=s3://a", "members=1"), ("ingress.host=a", "everybody"),
                ("tls.peerIssuer.kind=Issuer", "needs a name"),
                ("image.tag=0.2.0,readers=1", "from 0.3.0 on")):
            with refused(reason):
                render(values)


if __name__ == "__main__":
    unittest.main()
