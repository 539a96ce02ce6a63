// SPDX-License-Identifier: Apache-2.0
//
// A real OpenID provider on loopback: npm's oidc-provider.

import { type KeyObject, generateKeyPairSync, randomUUID, sign } from "node:crypto";
import { once } from "node:events";
import { mkdtempSync, writeFileSync } from "node:fs";
import {
  type IncomingMessage,
  type RequestListener,
  type ServerResponse,
  createServer,
} from "node:http";
import { type AddressInfo } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import OidcProvider, { type Configuration } from "oidc-provider";
import { type Page } from "playwright-core";

// With characters that the Authorization header must encode.
const SECRET = "a secret: 100% +=&";

export interface ProviderOptions {
  /** The groups of each user. In Datum, "ann" is "sso:company:ann@example.com". */
  users: Record<string, string[]>;
  /** The roles of each group. */
  roles: Record<string, string[]>;
  /** False for a provider without a revocation_endpoint. */
  revokes?: boolean;
}

/** The provider's own pages would load fonts from the internet. */
function html(body: string): string {
  return `<!doctype html><link rel="icon" href="data:,"><title>Provider</title>${body}`;
}

export class Provider {
  /** The lifetime of the next ID tokens. */
  tokenSeconds = 3600;
  isDown = false;
  /** The paths of all requests. */
  readonly requests: string[] = [];
  private readonly directory = mkdtempSync(join(tmpdir(), "provider-"));
  private keys: { kid: string; key: KeyObject }[] = [];
  private serve?: RequestListener;
  private readonly server = createServer((request, response) => {
    this.requests.push(request.url ?? "");
    if (this.isDown) request.socket.destroy();
    else this.serve?.(request, response);
  });

  private constructor(readonly options: ProviderOptions) {}

  /** It ends with the process. */
  static async start(options: ProviderOptions): Promise<Provider> {
    const provider = new Provider(options);
    provider.server.on("connection", (socket) => socket.unref());
    await once(provider.server.listen(0, "127.0.0.1"), "listening");
    provider.server.unref();
    provider.rotate({ keepsOld: false });
    return provider;
  }

  get url(): string {
    return `http://127.0.0.1:${(this.server.address() as AddressInfo).port}`;
  }

  /** The flags of a member. `fields` join this issuer's, and `others` are further issuers. */
  flags(fields: object = {}, others: object[] = []): string[] {
    const [secret, file] = ["secret", randomUUID()].map((name) => join(this.directory, name));
    writeFileSync(secret, `${SECRET}\n`);
    const issuer = {
      name: "company",
      url: this.url,
      "client-id": "datum",
      "client-secret-file": secret,
      "name-claim": "email",
      groups: this.options.roles,
      ...fields,
    };
    writeFileSync(file, JSON.stringify({ issuers: [issuer, ...others] }));
    return [`--oidc-config-file=${file}`];
  }

  /** Goes from the console's log-in through the provider, and back. */
  async logIn(page: Page, user: string): Promise<void> {
    await page.getByRole("button", { name: "Log in with company" }).click();
    await this.identify(page, user);
    await page.getByRole("button", { name: "Log out" }).waitFor();
  }

  /** Fills in the provider's form. */
  async identify(page: Page, user: string): Promise<void> {
    await page.getByLabel("Account").fill(user);
    await page.getByRole("button", { name: "Sign in" }).click();
  }

  /** A token without a login, as a pipeline or a pod gets one. */
  mint(claims: object, kid = this.keys[0].kid): string {
    const exp = Math.floor(Date.now() / 1000) + 3600;
    const signed = [
      { alg: "RS256", kid },
      { iss: this.url, aud: "datum", exp, ...claims },
    ]
      .map((part) => Buffer.from(JSON.stringify(part)).toString("base64url"))
      .join(".");
    return `${signed}.${sign("sha256", Buffer.from(signed), this.keys[0].key).toString("base64url")}`;
  }

  /** Signs with a new key from now on. Grants stay, because all instances share one storage. */
  rotate({ keepsOld }: { keepsOld: boolean }): void {
    const key = generateKeyPairSync("rsa", { modulusLength: 2048 }).privateKey;
    this.keys = [{ kid: randomUUID(), key }, ...(keepsOld ? this.keys : [])];
    const oidc = new OidcProvider(this.url, this.configuration());
    // The members get their addresses after the provider has started.
    oidc.Client.prototype.redirectUriAllowed = (uri) => uri.endsWith("/console/");
    const callback = oidc.callback();
    this.serve = (request, response) =>
      void (request.url?.startsWith("/interaction/")
        ? this.interact(oidc, request, response)
        : callback(request, response));
  }

  private async interact(oidc: OidcProvider, request: IncomingMessage, response: ServerResponse) {
    const accountId = new URL(request.url ?? "", this.url).searchParams.get("account");
    if (accountId === null) {
      response.setHeader("content-type", "text/html");
      response.end(
        html('<form><label>Account <input name="account"></label><button>Sign in</button></form>'),
      );
    } else if (accountId in this.options.users) {
      const grant = new oidc.Grant({ accountId, clientId: "datum" });
      grant.addOIDCScope("openid email groups offline_access");
      const consent = { grantId: await grant.save() };
      await oidc.interactionFinished(request, response, { login: { accountId }, consent });
    } else {
      await oidc.interactionFinished(request, response, { error: "access_denied" });
    }
  }

  private configuration(): Configuration {
    const lasting = [
      "AccessToken",
      "DeviceCode",
      "Grant",
      "Interaction",
      "RefreshToken",
      "Session",
    ];
    return {
      clients: [
        {
          client_id: "datum",
          client_secret: SECRET,
          redirect_uris: ["http://127.0.0.1/console/"],
          grant_types: [
            "authorization_code",
            "refresh_token",
            "urn:ietf:params:oauth:grant-type:device_code",
          ],
        },
      ],
      jwks: { keys: this.keys.map(({ kid, key }) => ({ ...key.export({ format: "jwk" }), kid })) },
      cookies: { keys: ["for tests"] },
      claims: { email: ["email", "email_verified"], groups: ["groups"] },
      conformIdTokenClaims: false,
      pkce: { required: () => true },
      issueRefreshToken: () => true,
      // The second use of a refresh token then ends the login.
      rotateRefreshToken: true,
      ttl: {
        ...Object.fromEntries(lasting.map((kind) => [kind, 3600])),
        IdToken: () => this.tokenSeconds,
      },
      findAccount: (_, sub) => {
        const groups = this.options.users[sub];
        const claims = { sub, email: `${sub}@example.com`, email_verified: true, groups };
        return groups && { accountId: sub, claims: () => claims };
      },
      renderError: (context, out) => void (context.body = JSON.stringify(out)),
      features: {
        devInteractions: { enabled: false },
        revocation: { enabled: this.options.revokes ?? true },
        deviceFlow: {
          enabled: true,
          userCodeInputSource: (context, form) => void (context.body = html(form)),
          userCodeConfirmSource: (context, form) =>
            void (context.body = html(
              `${form}<button form="op.deviceConfirmForm">Confirm</button>`,
            )),
          successSource: (context) => void (context.body = html("The device is logged in")),
        },
      },
    };
  }
}
