// Provides the cluster and the browser that the tests of one file share.

import assert from "node:assert/strict";
import { after, type TestContext, test } from "node:test";
import type { Browser, BrowserContextOptions, Page } from "playwright-core";
import { launchBrowser, openPage } from "./browser.js";
import { Cluster } from "./cluster.js";

interface Suite {
  cluster: Cluster;
  browser: Browser;
  /** Defines a test that also fails on a script error, a CSP violation or a foreign request. */
  pageTest(
    name: string,
    run: (page: Page, context: TestContext) => Promise<void>,
    options?: BrowserContextOptions,
  ): void;
}

export async function startSuite(
  clusterOptions: string[],
  prepare?: (cluster: Cluster) => Promise<unknown>,
): Promise<Suite> {
  const [cluster, browser] = await Promise.all([Cluster.start(...clusterOptions), launchBrowser()]);
  await prepare?.(cluster);
  after(() => Promise.all([browser.close(), cluster.stop()]));
  const pageTest: Suite["pageTest"] = (name, run, options) => {
    test(name, async (context) => {
      const { page, problems } = await openPage(browser, cluster.description.console, options);
      try {
        await run(page, context);
        assert.deepEqual(problems, []);
      } catch (error) {
        const text = await page.locator("body").innerText();
        context.diagnostic(
          [...problems, page.url(), text.replace(/\s+/g, " ").slice(0, 1500)].join("\n"),
        );
        throw error;
      } finally {
        await page.context().close();
      }
    });
  };
  return { cluster, browser, pageTest };
}
