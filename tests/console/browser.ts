// SPDX-License-Identifier: Apache-2.0
//
// Debian's Chromium, and a person in front of it.

import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { join } from "node:path";
import { after, before, test } from "node:test";
import axe from "axe-core";
import {
  type Browser,
  type BrowserContextOptions,
  type Locator,
  type Page,
  chromium,
} from "playwright-core";
import { Cluster, type Member, type Options, PATIENCE_MS, eventually } from "./cluster";

export function launch(): Promise<Browser> {
  // The shell is the same engine without a browser's windows, and needs a third less CPU time.
  const find = "command -v chromium-headless-shell || command -v chromium";
  const executablePath = process.env.CHROMIUM ?? execFileSync("sh", ["-c", find]).toString().trim();
  const args = [
    "--host-resolver-rules=MAP proxy.test 127.0.0.1",
    "--no-proxy-server",
    "--disable-gpu",
  ];
  return chromium.launch({ executablePath, args, timeout: 3 * PATIENCE_MS });
}

export class Person {
  /** The errors and warnings of the browser's log. */
  readonly log: string[] = [];

  private constructor(
    readonly page: Page,
    readonly member: Member,
  ) {
    page.setDefaultTimeout(PATIENCE_MS);
    page.on("pageerror", (error) => this.log.push(String(error.stack)));
    page.on("console", (message) => {
      if (!["error", "warning"].includes(message.type())) return;
      this.log.push(`${message.text()} ${message.location().url}`);
    });
  }

  static async at(
    browser: Browser,
    member: Member,
    options: BrowserContextOptions = {},
  ): Promise<Person> {
    const context = await browser.newContext({
      locale: "en-GB",
      viewport: { width: 1280, height: 800 },
      ...options,
    });
    return new Person(await context.newPage(), member);
  }

  async visit(place = ""): Promise<void> {
    await this.page.goto(`${this.member.url}/console/#/${place}`);
  }

  async logIn(name: string, password = "secret"): Promise<void> {
    await this.fill("User name", name);
    await this.fill("Password", password);
    await this.press("Log in");
  }

  get dialog(): Locator {
    return this.page.getByRole("dialog");
  }

  get editor(): Locator {
    return this.page.getByRole("textbox", { name: /^(Value|值)$/ });
  }

  /** While a dialog is open, the rest of the page has no roles. */
  find(role: Parameters<Page["getByRole"]>[0], name: string): Locator {
    return this.page.getByRole(role, { name, exact: true });
  }

  row(text: string | RegExp): Locator {
    return this.page.getByRole("row").filter({ hasText: text });
  }

  async press(name: string, within: Locator | Page = this.page): Promise<void> {
    await within.getByRole("button", { name, exact: true }).click();
  }

  /**
   * Presses a button of the dialog, and waits until that has closed and given the focus back. The
   * focus moves a moment after the dialog is gone, and would take the next input out of its field.
   */
  async confirm(name: string): Promise<void> {
    const state = await this.dialog.evaluateHandle((dialog) => {
      const state = { isClosed: false };
      dialog.addEventListener("focusScope.autoFocusOnUnmount", () => (state.isClosed = true));
      return state;
    });
    await this.press(name, this.dialog);
    await this.page.waitForFunction(({ isClosed }) => isClosed, state, { polling: 10 });
  }

  async fill(label: string, text: string): Promise<void> {
    await this.page.getByLabel(label, { exact: true }).and(this.page.locator("input")).fill(text);
  }

  async choose(name: string, ...path: string[]): Promise<void> {
    for (const label of [name, ...path]) await this.find("treeitem", label).click();
  }

  /** Types at the end of a line of the editor, counted from 1. */
  async append(line: number, text: string): Promise<void> {
    await this.editor
      .locator(".cm-line")
      .nth(line - 1)
      .click();
    await this.page.keyboard.press("End");
    await this.page.keyboard.type(text);
  }

  async save(message = ""): Promise<void> {
    await this.press("Review and save");
    await this.fill("Message", message);
    await this.confirm("Save");
  }

  async sees(text: string | RegExp, within: Locator | Page = this.page): Promise<void> {
    await within.getByText(text).filter({ visible: true }).first().waitFor();
  }

  async seesInEditor(text: string): Promise<void> {
    await eventually(async () =>
      assert.equal((await this.editor.locator(".cm-line").allTextContents()).join("\n"), text),
    );
  }

  /** Chromium logs each request that fails. A test that causes one takes it out with this. */
  async expectsFailed(request: RegExp): Promise<void> {
    await eventually(() =>
      assert(
        this.log.some((line) => request.test(line)),
        `no ${request} in ${this.log.join("\n")}`,
      ),
    );
    this.forgives(request);
  }

  forgives(request: RegExp): void {
    const others = this.log.filter(
      (line) => !(line.startsWith("Failed to load resource") && request.test(line)),
    );
    this.log.splice(0, Infinity, ...others);
  }

  /** Checks the page with axe-core, and keeps a picture of it for those who read the test's outputs. */
  async checks(name: string): Promise<void> {
    await this.page
      .getByText(/^(Loading|加载中)…$/)
      .first()
      .waitFor({ state: "detached" });
    await this.picture(name);
    if (!(await this.page.evaluate(() => "axe" in window))) await this.page.evaluate(axe.source);
    const { violations } = await this.page.evaluate(() =>
      (window as unknown as { axe: typeof axe }).axe.run({ resultTypes: ["violations"] }),
    );
    const serious = violations.filter(
      ({ impact }) => impact === "serious" || impact === "critical",
    );
    const found = serious.flatMap(({ id, nodes }) =>
      nodes.map((node) => `${id}: ${node.html} ${node.failureSummary}`),
    );
    assert(found.length === 0, `${name} has serious violations:\n${found.join("\n")}`);
    const tooWide = await this.page.evaluate(() =>
      [document.documentElement, ...document.querySelectorAll("main")].some(
        (box) => box.scrollWidth > box.clientWidth,
      ),
    );
    // Fails for a broken image.
    await this.page.evaluate(() =>
      Promise.all([...document.images].map((image) => image.decode())),
    );
    assert(!tooWide, `${name} scrolls sideways`);
  }

  async picture(name: string): Promise<void> {
    const folder = process.env.TEST_UNDECLARED_OUTPUTS_DIR;
    // Playwright would hide the caret with a style, which the page's policy forbids.
    if (folder) await this.page.screenshot({ path: join(folder, `${name}.png`), caret: "initial" });
  }
}

export interface Stage {
  cluster: Cluster;
  /** A new person, in a browser profile of their own. By default at the first member. */
  enter: (options?: BrowserContextOptions, member?: Member) => Promise<Person>;
}

export type Scene = (name: string, play: (stage: Stage) => Promise<void>) => void;

/** Returns the function that adds a test on one shared cluster. Each fails if a browser logs an error. */
export function scenesOn(
  options: Options | (() => Promise<Options>),
  setUp?: (cluster: Cluster) => Promise<void>,
): Scene {
  let browser: Browser;
  let cluster: Cluster;
  before(async () => {
    [browser, cluster] = await Promise.all([
      launch(),
      Cluster.start(typeof options === "function" ? await options() : options),
    ]);
    await setUp?.(cluster);
  });
  after(async () => {
    await browser.close();
    await cluster.stop();
  });
  return (name, play) =>
    void test(name, async () => {
      const people: Person[] = [];
      const enter: Stage["enter"] = async (settings, member = cluster.members[0]) => {
        people.push(await Person.at(browser, member, settings));
        return people[people.length - 1];
      };
      try {
        await play({ cluster, enter });
        assert(
          people.every(({ log }) => log.length === 0),
          "the browser has logged errors",
        );
      } catch (error) {
        for (const [index, person] of people.entries()) {
          console.error(person.log.join("\n"));
          await person.picture(`failed-${name.replace(/\W+/g, "-")}-${index}`);
        }
        for (const member of cluster.members) {
          const end = member.log().split("\n").slice(-40).join("\n");
          console.error(`the end of the log of ${member.name}:\n${end}`);
        }
        throw error;
      } finally {
        for (const { page } of people) await page.context().close();
      }
    });
}
