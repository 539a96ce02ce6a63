// SPDX-License-Identifier: Apache-2.0

import { useQuery } from "@tanstack/react-query";
import { Plus, Shield } from "lucide-react";
import { type ReactNode } from "react";
import {
  type Access,
  ROOT,
  addRole,
  deleteRole,
  grantPermission,
  listRoles,
  permissionsOf,
  revokePermission,
} from "../../api/administration";
import { Badge, Choice, Empty, Field } from "../../components/basics";
import { ChangeForm, type Fields, Remove } from "../../components/dialog";
import { Failure } from "../../components/failure";
import { fromText, visible } from "../../data/bytes";
import { oneKey, shownRange, withPrefix } from "../../data/range";
import { type Phrase, t } from "../../language/translate";
import { NameList } from "./name_list";

const ACCESS: Record<Access, Phrase> = {
  READ: "Read",
  READWRITE: "Read and write",
  WRITE: "Write",
};

function Grant({ role }: { role: string }): ReactNode {
  const title = t("Give {name} a permission", { name: visible(role) });
  const grant = (fields: Fields): Promise<void> => {
    const key = fromText(fields("key"));
    if (!key && fields("scope") !== "all") throw new Error(t("Give a key or a prefix."));
    if (key && fields("scope") === "all") throw new Error(t("For all keys, leave the key empty."));
    const range = fields("scope") === "key" ? oneKey(key) : withPrefix(key);
    return grantPermission(role, { access: fields("access") as Access, range });
  };
  return (
    <ChangeForm
      button={{ kind: "quiet", icon: Plus, label: title }}
      title={title}
      verb={t("Save")}
      onSubmit={grant}
    >
      <Field label={t("Key or prefix")} name="key" className="mono" placeholder="/payments/" />
      <Choice label={t("Applies to")} name="scope">
        <option value="prefix">{t("All keys with this prefix")}</option>
        <option value="key">{t("Only this key")}</option>
        <option value="all">{t("All keys")}</option>
      </Choice>
      <Choice label={t("Right")} name="access">
        {Object.entries(ACCESS).map(([access, name]) => (
          <option key={access} value={access}>
            {t(name)}
          </option>
        ))}
      </Choice>
    </ChangeForm>
  );
}

function RoleRow({ name }: { name: string }): ReactNode {
  const isRoot = name === ROOT;
  const { data: permissions, error } = useQuery({
    queryKey: ["role", name],
    queryFn: () => permissionsOf(name),
    enabled: !isRoot,
  });
  return (
    <tr>
      <td className="name">{visible(name)}</td>
      <td>
        <Failure error={error} />
        {isRoot && t("May do everything")}
        {permissions?.length === 0 && <span className="muted">{t("No permissions")}</span>}
        {permissions?.map(({ access, range }) => (
          <div className="row" key={JSON.stringify(range)}>
            <Badge tone={access === "READ" ? "plain" : "info"}>{t(ACCESS[access])}</Badge>
            <span className="key">{shownRange(range)}</span>
            <Remove
              title={t("Remove the permission for {name}", { name: shownRange(range) })}
              consequence={t("Users with this role lose the right at once.")}
              onConfirm={() => revokePermission(name, range)}
            />
          </div>
        ))}
      </td>
      <td className="actions">
        {!isRoot && (
          <>
            <Grant role={name} />
            <Remove
              title={t("Remove the role {name}", { name: visible(name) })}
              consequence={t("Users with this role lose the right at once.")}
              onConfirm={() => deleteRole(name)}
            />
          </>
        )}
      </td>
    </tr>
  );
}

export function Roles(): ReactNode {
  const add = (
    <ChangeForm
      button={{ icon: Plus, children: t("Add a role") }}
      title={t("Add a role")}
      verb={t("Save")}
      onSubmit={(fields) => addRole(fields("name"))}
    >
      <Field label={t("Name")} name="name" required />
    </ChangeForm>
  );
  const empty = (
    <Empty
      icon={Shield}
      title={t("No roles")}
      text={t("A role gives its users the right to read or write some keys.")}
    />
  );
  return (
    <NameList
      label={t("Roles")}
      columns={[t("Role"), t("Permissions"), ""]}
      read={listRoles}
      Row={RoleRow}
      add={add}
      empty={empty}
    />
  );
}
