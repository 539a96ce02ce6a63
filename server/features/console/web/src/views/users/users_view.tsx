// SPDX-License-Identifier: Apache-2.0

import { type ReactNode } from "react";
import { ROOT, enableAuthentication } from "../../api/administration";
import { logIn, useSession } from "../../api/session";
import { Notice, Page } from "../../components/basics";
import { ChangeForm, type Fields } from "../../components/dialog";
import { Tabs } from "../../components/tabs";
import { t } from "../../language/translate";
import { goTo, useRoute } from "../../route";
import { Limits } from "./limits";
import { Roles } from "./roles";
import { PasswordFields, Users, passwordOf } from "./users";

async function turnOn(fields: Fields): Promise<void> {
  const password = passwordOf(fields);
  await enableAuthentication(password);
  await logIn(ROOT, password);
}

function OpenCluster(): ReactNode {
  const title = t("Turn authentication on");
  const action = (
    <ChangeForm button={{ children: title }} danger title={title} verb={title} onSubmit={turnOn}>
      <Notice tone="warn" title={t("Clients without a user stop working at once.")} />
      <p>{t("The user root may do everything. Choose its password.")}</p>
      <PasswordFields />
    </ChangeForm>
  );
  return (
    <Notice tone="warn" title={t("Authentication is off")} action={action}>
      {t("Everybody who can connect may change everything.")}
    </Notice>
  );
}

export function UsersView(): ReactNode {
  const { authEnabled } = useSession();
  return (
    <Page title={t("Users")} about={t("A user may do what its roles allow, within its limits.")}>
      {!authEnabled && <OpenCluster />}
      <Tabs
        current={useRoute().tab}
        onChange={(tab) => goTo("users", { tab })}
        tabs={[
          { id: "users", name: t("Users"), content: <Users /> },
          { id: "roles", name: t("Roles"), content: <Roles /> },
          { id: "limits", name: t("Limits"), content: <Limits /> },
        ]}
      />
    </Page>
  );
}
