// Tests the console's script with markup that the test controls, and the harness's own detectors.

import assert from "node:assert/strict";
import { test } from "node:test";
import type { Page } from "playwright-core";
import { clickButton, waitForText } from "./harness/actions.js";
import { audit } from "./harness/audit.js";
import { openPage } from "./harness/browser.js";
import { startSuite } from "./harness/suite.js";

const { cluster, browser, pageTest } = await startSuite(["--brokers=1"]);

/** Opens a page with one live region, and returns the response that the region receives. */
async function openLiveRegion(page: Page, body: string): Promise<{ body: string; status: number }> {
  const headers = { "content-type": "text/html", "content-security-policy": "default-src 'self'" };
  const fragment = { body, status: 200 };
  const markup = `<!doctype html><script src="console.js"></script>
    <main><div data-live="fragment" data-interval="20">${body}</div></main>`;
  await page.route("**/fragment", (route) => route.fulfill({ ...fragment, headers }));
  await page.route("**/example", (route) => route.fulfill({ body: markup, headers }), { times: 1 });
  await page.goto("example");
  return fragment;
}

pageTest("input and focus survive a new element that resembles a later one", async (page) => {
  const fragment = await openLiveRegion(page, "<input name=filter><p>footer</p>");
  await page.locator("input").fill("ord");
  fragment.body = `<p>warning</p>${fragment.body}`;
  await waitForText(page, "warning");
  await page.keyboard.type("ers");
  assert.equal(await page.locator("input").inputValue(), "orders");
});

pageTest("open details and focus survive reordering", async (page) => {
  const render = (ids: string) =>
    [...ids].map((id) => `<details id=${id}><summary>${id}</summary></details>`).join("");
  const fragment = await openLiveRegion(page, render("abc"));
  await page.locator("#a summary").click();
  await page.locator("#b summary").click();
  for (const order of ["cab", "bca", "dab", "ba"]) {
    fragment.body = render(order);
    await waitForText(page, new RegExp(`^${order}$`));
    assert.deepEqual((await page.locator("[open]").allTextContents()).sort(), ["a", "b"]);
    assert.deepEqual(await page.locator(":focus").allTextContents(), ["b"]);
  }
});

pageTest("live region reloads the page when the login has expired", async (page) => {
  const fragment = await openLiveRegion(page, "<p>confidential</p>");
  fragment.status = 401;
  await page.getByText("confidential").waitFor({ state: "detached" });
});

pageTest("page reports an unreachable console and recovers", async (page) => {
  await page.goto("./");
  const alert = page.getByRole("alert").getByText("The console is unreachable");
  await page.context().setOffline(true);
  await alert.waitFor();
  await page.context().setOffline(false);
  await alert.waitFor({ state: "hidden" });
});

pageTest("theme follows the system until the user switches it", async (page) => {
  const color = () => page.evaluate(() => getComputedStyle(document.body).color);
  await page.goto("topics");
  const light = await color();
  await page.emulateMedia({ colorScheme: "dark" });
  assert.notEqual(await color(), light);
  await clickButton(page, "Switch theme");
  await page.reload();
  assert.equal(await color(), light);
});

pageTest("copy button copies the equivalent command", async (page) => {
  await page.context().grantPermissions(["clipboard-read", "clipboard-write"]);
  await page.goto("topics");
  await clickButton(page, "Copy");
  await waitForText(page, "Copied");
  const command = await page.evaluate(() => navigator.clipboard.readText());
  assert.match(command, /^highwater -b 127\.0\.0\.1:\d+\S* topic list/);
});

test("detectors report every kind of planted defect", async () => {
  const { page, problems } = await openPage(browser, cluster.description.console);
  await page.route("**/console.js*", (route) =>
    route.fulfill({ contentType: "text/javascript", body: "throw new Error('planted')" }),
  );
  await page.goto("no-such-page");
  // The same server under another name is a different origin.
  const foreign = `http://localhost:${new URL(page.url()).port}/icon.svg`;
  const defects = `<img src="${foreign}"><img src="missing.png" alt="">
    <p style="color: red">inline style</p><font color="#222222">dark text</font>`;
  await Promise.all([
    page.waitForResponse("**/missing.png"),
    page.locator("h1").evaluate((heading, markup) => {
      heading.insertAdjacentHTML("afterend", markup);
      document.body.style.minWidth = "600px";
    }, defects),
  ]);
  const report = [...(await audit(page)), ...problems].join("\n");
  assert.match(report, /script error: planted/);
  assert.match(report, /inline style.* Content Security Policy/);
  assert.match(report, /foreign request: http:\/\/localhost/);
  assert.match(report, /status 404: .*missing.png/);
  assert.match(report, /laptop, light: image-alt/);
  assert.match(report, /laptop, dark: color-contrast/);
  assert.match(report, /phone, light: overflow/);
  assert.doesNotMatch(report, /laptop, light: (overflow|color-contrast)/);
});
