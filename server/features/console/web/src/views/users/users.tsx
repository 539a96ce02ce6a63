// SPDX-License-Identifier: Apache-2.0

import { useQuery } from "@tanstack/react-query";
import { KeyRound, Plus, Shield, Users as UsersIcon } from "lucide-react";
import { type ReactNode } from "react";
import {
  ROOT,
  addUser,
  deleteUser,
  grantRole,
  listRoles,
  listUsers,
  revokeRole,
  rolesOf,
  setPassword,
} from "../../api/administration";
import { FIXED } from "../../api/queries";
import { Badge, Checkbox, Empty, Field, PasswordField } from "../../components/basics";
import { Change, ChangeForm, type Fields, FormDialog, Remove } from "../../components/dialog";
import { Failure, Loaded } from "../../components/failure";
import { visible } from "../../data/bytes";
import { t } from "../../language/translate";
import { NameList } from "./name_list";

export function PasswordFields(): ReactNode {
  return (
    <>
      <PasswordField label={t("Password")} name="password" autoComplete="new-password" />
      <PasswordField label={t("Repeat it")} name="again" autoComplete="new-password" />
    </>
  );
}

export function passwordOf(fields: Fields): string {
  if (fields("password") !== fields("again")) throw new Error(t("The two passwords differ."));
  return fields("password");
}

function RolesDialog({ name, held }: { name: string; held: string[] }): ReactNode {
  const query = useQuery({ ...FIXED, queryKey: ["all roles"], queryFn: listRoles });
  // A user can have the role root although nobody has added it.
  const roles = [...new Set([ROOT, ...(query.data ?? [])])];
  const save = async (fields: Fields): Promise<void> => {
    for (const [index, role] of roles.entries()) {
      const isWanted = fields(String(index)) !== "";
      if (isWanted !== held.includes(role)) await (isWanted ? grantRole : revokeRole)(name, role);
    }
  };
  return (
    <FormDialog
      title={t("Roles of {name}", { name: visible(name) })}
      verb={t("Save")}
      disabled={!query.data}
      onSubmit={save}
    >
      <Loaded query={query}>
        {() =>
          roles.map((role, index) => (
            <Checkbox
              key={role}
              label={visible(role)}
              name={String(index)}
              defaultChecked={held.includes(role)}
            />
          ))
        }
      </Loaded>
    </FormDialog>
  );
}

function UserRow({ name }: { name: string }): ReactNode {
  const { data: roles, error } = useQuery({
    queryKey: ["user", name],
    queryFn: () => rolesOf(name),
  });
  const who = { name: visible(name) };
  return (
    <tr>
      <td className="name">{visible(name)}</td>
      <td>
        <Failure error={error} />
        <div className="row">
          {roles?.map((role) => (
            <Badge key={role} tone={role === ROOT ? "warn" : "plain"}>
              {visible(role)}
            </Badge>
          ))}
          {roles?.length === 0 && <span className="muted">{t("No roles")}</span>}
        </div>
      </td>
      <td className="actions">
        <Change
          button={{
            kind: "quiet",
            icon: Shield,
            label: t("Roles of {name}", who),
            disabled: !roles,
          }}
        >
          <RolesDialog name={name} held={roles ?? []} />
        </Change>
        <ChangeForm
          button={{ kind: "quiet", icon: KeyRound, label: t("New password for {name}", who) }}
          title={t("New password for {name}", who)}
          verb={t("Save")}
          onSubmit={(fields) => setPassword(name, passwordOf(fields))}
        >
          <p>{t("This ends the user's sessions and watches.")}</p>
          <PasswordFields />
        </ChangeForm>
        <Remove
          title={t("Remove the user {name}", who)}
          consequence={t("Its clients stop working at once.")}
          onConfirm={() => deleteUser(name)}
        />
      </td>
    </tr>
  );
}

export function Users(): ReactNode {
  const add = (
    <ChangeForm
      button={{ icon: Plus, children: t("Add a user") }}
      title={t("Add a user")}
      verb={t("Save")}
      onSubmit={(fields) => addUser(fields("name"), passwordOf(fields))}
    >
      <Field label={t("User name")} name="name" required />
      <PasswordFields />
    </ChangeForm>
  );
  const empty = (
    <Empty
      icon={UsersIcon}
      title={t("No users")}
      text={t("Add one for each person and each application.")}
    />
  );
  return (
    <NameList
      label={t("Users")}
      columns={[t("User"), t("Roles"), ""]}
      read={listUsers}
      Row={UserRow}
      add={add}
      empty={empty}
    />
  );
}
