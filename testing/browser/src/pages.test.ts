// Tests the login, and audits every page of a secure cluster. The last tests kill its brokers.

import assert from "node:assert/strict";
import type { Page } from "playwright-core";
import { clickButton, signIn, signInAsAdmin, waitForText } from "./harness/actions.js";
import { audit } from "./harness/audit.js";
import { SECURE } from "./harness/cluster.js";
import { Demo } from "./harness/demo.js";
import {
  ERROR_PAGES,
  FORMS,
  OTHER_PAGES,
  preview,
  VIEWS,
  visit,
  waitForHealth,
} from "./harness/pages.js";
import { startSuite } from "./harness/suite.js";

const { cluster, pageTest } = await startSuite(SECURE, Demo.create);

/** Returns the links to pages that are not listed, and would therefore not be audited. */
async function findUnlistedPages(page: Page): Promise<string[]> {
  const urls = Object.values({ ...VIEWS, ...FORMS, ...OTHER_PAGES, ...ERROR_PAGES });
  const listed = urls.map((url) => new URL(url, page.url()).pathname);
  const linked = await page.evaluate(() => [...document.links].map((link) => link.pathname));
  const unlisted = linked.filter((path) => !listed.includes(path) && !path.startsWith("/api/"));
  return unlisted.map((path) => `${path} is not listed in pages.ts`);
}

async function auditAll(
  page: Page,
  pages: Record<string, string>,
  { allowErrors = false } = {},
): Promise<void> {
  const findings: string[] = [];
  const check = async (name: string) => {
    if (!allowErrors) await page.locator("[data-problem]").first().waitFor({ state: "detached" });
    const found = [...(await audit(page)), ...(await findUnlistedPages(page))];
    findings.push(...found.map((finding) => `${name}, ${finding}`));
  };
  for (const [name, url] of Object.entries(pages)) {
    await visit(page, url);
    await check(name);
    if (name in FORMS) {
      await preview(page);
      await check(`${name} preview`);
    }
  }
  assert(findings.length === 0, findings.join("\n"));
}

pageTest("login returns to the requested page, and logout also ends other tabs", async (page) => {
  await page.goto("topics");
  await signIn(page, "checkout", "wrong");
  await page.locator("[data-problem='401']").waitFor();
  await signIn(page, "billing", "billing-secret");
  await waitForText(page, "orders", "table");
  assert.equal(new URL(page.url()).pathname, "/topics");
  assert.doesNotMatch(await page.content(), /payments/);
  assert.equal(await page.evaluate(() => document.cookie), "");

  const otherTab = await page.context().newPage();
  await otherTab.goto("./");
  await waitForText(otherTab, "Partition map");
  await clickButton(page, "Sign out");
  await otherTab.getByLabel("Password").waitFor();
  await page.getByLabel("Password").waitFor();
  await page.goBack();
  await page.getByLabel("Password").waitFor();
});

pageTest("pages of a healthy cluster pass the audit", async (page) => {
  await signInAsAdmin(page, cluster);
  await waitForHealth(page, "Healthy");
  await page.goto(VIEWS["lagging-group"]);
  await waitForText(page, "Checked", "[data-live]");
  await auditAll(page, VIEWS);
});

pageTest("forms, previews and error pages pass the audit", async (page) => {
  await signInAsAdmin(page, cluster);
  await auditAll(page, { ...FORMS, ...OTHER_PAGES });
  await auditAll(page, ERROR_PAGES, { allowErrors: true });
});

pageTest("pages pass the audit with a dead broker and an offline partition", async (page) => {
  await signInAsAdmin(page, cluster);
  const name = "a_long_topic_name_without_any_place_to_wrap".repeat(4);
  await cluster.run(`topic create ${name} --partitions=3 --replication-factor=1`);
  cluster.kill(2);
  await waitForHealth(page, "Unhealthy");
  await waitForText(page, "without a leader", "[data-live]");
  const offline = { topic: `topic?topic=${name}`, records: `records?topic=${name}` };
  await auditAll(page, { ...VIEWS, ...offline }, { allowErrors: true });

  cluster.kill(1);
  cluster.kill(3);
  await page.goto("./");
  await page.getByRole("heading", { name: "The cluster is unavailable" }).waitFor();
  assert.deepEqual(await audit(page), []);
});
