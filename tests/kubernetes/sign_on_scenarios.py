# SPDX-License-Identifier: Apache-2.0
"""Tokens of service accounts, with the file and the values of the manual."""

import re

from commands import CHECKOUT, refused
from release import PASSWORD, Release
from scenario import scenario


@scenario("helm")
def service_accounts(release: Release) -> None:
    manual = (CHECKOUT / "docs/operations/single-sign-on.md").read_text()
    _, issuer, values = re.findall(r"(?ms)^```yaml\n(.*?)^```", manual)
    (release.home / "issuers.yaml").write_text("issuers:\n" + issuer)
    (release.home / "values.yaml").write_text(values)
    release.sh("""kubectl create secret generic root --from-literal=word="$PASSWORD"
        kubectl create configmap oidc --from-file=issuers.yaml
        kubectl create namespace payments
        kubectl -n payments create serviceaccount api
        kubectl -n payments create serviceaccount other
        helm install datum "$CHART" --set image.repository="$REPOSITORY" -f values.yaml \
            --set auth.rootPasswordSecret=root,auth.rootPasswordKey=word""")
    release.writer.password = PASSWORD
    release.check()
    for command in ("role add payments-read", "role grant-permission payments-read read /rate",
                    "put /rate 7"):
        release.datumctl(f"--user=root:{PASSWORD}", *command.split())

    def as_account(account: str, audience: str, *words: str) -> str:
        token = release.sh(f"kubectl -n payments create token {account} --audience={audience}")
        return release.datumctl(f"--auth-jwt-token={token.strip()}", *words)

    assert as_account("api", "datum-production", "get", "/rate").split() == ["/rate", "7"]
    with refused("permission denied"):
        as_account("api", "datum-production", "put", "/rate", "8")
    with refused("audience"):
        as_account("api", "datum-staging", "get", "/rate")
    with refused("no role"):
        as_account("other", "datum-production", "get", "/rate")
