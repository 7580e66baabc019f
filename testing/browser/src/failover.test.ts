// Kills a broker while the map and the timeline are open, and prints how soon they show it.

import assert from "node:assert/strict";
import { waitForText } from "./harness/actions.js";
import { waitForHealth } from "./harness/pages.js";
import { startSuite } from "./harness/suite.js";

const { cluster, pageTest } = await startSuite([]);

/** Runs in the browser. Returns the time if all partitions have a leader other than `broker`. */
function failoverTime(broker: number): number | false {
  const rows = [...document.querySelectorAll<HTMLElement>("[data-partition^=orders]")];
  const leaders = rows.map((row) => Number(row.dataset.leader));
  return leaders.filter((id) => id >= 0 && id !== broker).length === 6 && Date.now();
}

/** Runs in the browser. Returns the time if an entry shows why `broker` was fenced. */
function causeTime(broker: number): number | false {
  const pattern = new RegExp(`Broker ${broker} was fenced.*refused connections`);
  const entries = [...document.querySelectorAll("[data-cause]")];
  return entries.some((entry) => pattern.test(entry.textContent)) && Date.now();
}

pageTest("map shows a failover and timeline its cause, without a reload", async (map, context) => {
  await cluster.run("topic create orders --partitions=6");
  const { controller } = await cluster.query<{ controller: number }>("cluster describe");
  const broker = (controller % 3) + 1;
  await waitForHealth(map, "Healthy");
  const link = map.locator(`[data-partition^=orders][data-leader='${broker}'] a`).first();
  const partition = await link.textContent();
  await link.focus();
  const timeline = await map.context().newPage();
  await timeline.goto("timeline");
  await waitForText(timeline, "joined the cluster");
  await timeline.getByRole("searchbox").fill("ord");
  assert.equal(await timeline.evaluate(causeTime, broker), false);

  const killedAt = Date.now();
  cluster.kill(broker);
  const times = await Promise.all([
    map.waitForFunction(failoverTime, broker, { polling: 10 }),
    timeline.waitForFunction(causeTime, broker, { polling: 10 }),
  ]);
  const [mapMs, causeMs] = await Promise.all(
    times.map(async (it) => Number(await it.jsonValue()) - killedAt),
  );
  context.diagnostic(`map: ${mapMs} ms (goal 1000), cause: ${causeMs} ms (goal 2000)`);
  await waitForText(map, "Unhealthy");
  await waitForText(map, "under-replicated", "[data-live]");

  // A reload would have lost the focus and the input.
  assert.deepEqual(await map.locator(":focus").allTextContents(), [partition]);
  await timeline.keyboard.type("ers");
  assert.equal(await timeline.getByRole("searchbox").inputValue(), "orders");

  const entry = timeline
    .locator("[data-cause]", { hasText: `Broker ${broker} was fenced` })
    .first();
  await entry.locator("summary").click();
  cluster.restartKilledBrokers();
  await waitForText(timeline, "expanded");
  const changes = await entry.locator("details[open]").innerText();
  assert.match(changes, new RegExp(`leader ${broker} →`));
  await waitForText(map, /^Healthy$/);
});
