// Saves every page as STATE-PAGE-DEVICE-THEME.png in the directory given as the argument.

import assert from "node:assert/strict";
import { join } from "node:path";
import { setTimeout } from "node:timers/promises";
import { signInAsAdmin } from "./harness/actions.js";
import { forEachAppearance } from "./harness/audit.js";
import { launchBrowser, openPage } from "./harness/browser.js";
import { Cluster, SECURE } from "./harness/cluster.js";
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

/** How long the charts collect samples before a set of screenshots. */
const SAMPLING_MS = 15_000;

const directory = process.argv[2] ?? assert.fail("the output directory is missing");
const [cluster, browser] = await Promise.all([Cluster.start(...SECURE), launchBrowser()]);
const { page } = await openPage(browser, cluster.description.console);

function save(name: string, { fullPage = true } = {}): Promise<void> {
  return forEachAppearance(page, (device, theme) =>
    page.screenshot({ path: join(directory, `${name}-${device}-${theme}.png`), fullPage }),
  );
}

async function saveAll(state: string, pages: Record<string, string>): Promise<void> {
  for (const [name, url] of Object.entries(pages)) {
    await visit(page, url);
    await save(`${state}-${name}`);
    if (name === "cluster") await save(`${state}-readme`, { fullPage: false });
    if (name in FORMS) {
      await preview(page);
      await save(`${state}-${name}-preview`);
    }
  }
}

void (await Demo.create(cluster)).generateTraffic();
await signInAsAdmin(page, cluster);
// A chart starts sampling when it is first viewed.
for (const url of Object.values(VIEWS)) await visit(page, url);
await setTimeout(SAMPLING_MS);
await saveAll("healthy", { ...FORMS, ...OTHER_PAGES, ...ERROR_PAGES, ...VIEWS });

cluster.kill(2);
await waitForHealth(page, "Unhealthy");
await setTimeout(SAMPLING_MS);
await saveAll("failing", VIEWS);

cluster.kill(3);
await setTimeout(SAMPLING_MS);
await saveAll("no-quorum", {
  cluster: VIEWS.cluster,
  groups: VIEWS.groups,
  timeline: VIEWS.timeline,
});

await Promise.all([browser.close(), cluster.stop()]);
console.log(`Saved the screenshots in ${directory}`);
process.exit();
