// SPDX-License-Identifier: Apache-2.0
//
// Lets a local user change their own password.

import { KeyRound } from "lucide-react";
import { type ReactNode } from "react";
import { setPassword } from "../api/administration";
import { renewAt } from "../api/credentials";
import { authenticate, logIn, useSession } from "../api/session";
import { PasswordField } from "../components/basics";
import { ChangeForm, type Fields } from "../components/dialog";
import { toast } from "../components/toast";
import { t } from "../language/translate";
import { PasswordFields, passwordOf } from "./users/users";

async function changePassword(user: string, fields: Fields): Promise<void> {
  const password = passwordOf(fields);
  await authenticate(user, fields("current"));
  await setPassword(user, password);
  // The change has ended this tab's token too.
  await logIn(user, password);
  toast(t("Your password is changed"));
}

export function OwnPassword(): ReactNode {
  const { user } = useSession();
  const isOutside = renewAt.get() !== null;
  if (!user || isOutside) return null;
  return (
    <ChangeForm
      button={{ kind: "quiet", icon: KeyRound, label: t("Change your password") }}
      title={t("Change your password")}
      verb={t("Save")}
      onSubmit={(fields) => changePassword(user, fields)}
    >
      <PasswordField label={t("Current password")} name="current" autoComplete="current-password" />
      <p>{t("Choose a new one. This ends your other sessions and watches.")}</p>
      <PasswordFields />
    </ChangeForm>
  );
}
