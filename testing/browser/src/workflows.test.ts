// Performs common tasks in the browser, and checks their effects with the command line.

import assert from "node:assert/strict";
import type { Locator, Page } from "playwright-core";
import { clickButton, clickLink, fillForm, waitForText } from "./harness/actions.js";
import { joinGroup } from "./harness/demo.js";
import { preview } from "./harness/pages.js";
import { startSuite } from "./harness/suite.js";

const { cluster, pageTest } = await startSuite([]);

async function createTopic(topic: string, records: string): Promise<void> {
  await cluster.run(`topic create ${topic} --partitions=1`);
  await cluster.run(`produce ${topic}`, records);
}

/** Presses Tab until `target` has the focus, and checks that the focus is visible. */
async function tabTo(page: Page, target: Locator): Promise<void> {
  await target.waitFor();
  for (let presses = 0; !(await target.evaluate((it) => it.matches(":focus"))); presses++) {
    assert(presses < 50, `${target} cannot be reached with the Tab key`);
    await page.keyboard.press("Tab");
  }
  assert.notEqual(await target.evaluate((it) => getComputedStyle(it).outlineStyle), "none");
}

async function createProduceAndSearch(page: Page, topic: string): Promise<void> {
  await page.goto("topics");
  await clickLink(page, "Create topic");
  await fillForm(page, { topic, partitions: "2", replication_factor: "4" });
  await clickButton(page, "Preview");
  await waitForText(page, /replica/i, "[data-problem]");
  await fillForm(page, { replication_factor: "3" });
  await preview(page);
  assert(!(await cluster.run("topic list")).includes(topic));
  await clickButton(page, "Create topic");
  await waitForText(page, `Created topic ${topic}`);

  await cluster.run(`produce ${topic} --no-create --partition=1`, "apple\npear\n");
  await page.goto(`records?topic=${topic}`);
  await clickLink(page, "Produce record");
  const value = '{"id":9007199254740993,\n"city":"Zürich"}';
  await fillForm(page, { key: "order-1", value, partition: "0" });
  await preview(page);
  await clickButton(page, "Produce record");
  await waitForText(page, "3 records", "h2");
  const stored = await cluster.run(`consume ${topic} --partition=0 --until=latest --format=%k=%s`);
  assert.equal(stored, `order-1=${value}`);

  await fillForm(page, { search: "Zürich" });
  await clickButton(page, "Search");
  await waitForText(page, "1 record", "h2");
  assert.match(await page.locator(".record").innerText(), /"id": 9007199254740993/);
}

async function resetGroup(page: Page, name: string): Promise<void> {
  await createTopic(name, "a\nb\nc\n");
  const consume = () =>
    cluster.run(`consume ${name} --group=${name} --from-beginning --exit-at-end`);
  assert.equal(await consume(), "a\nb\nc\n");
  await page.goto(`group?group=${name}`);
  await clickLink(page, "Reset offsets");
  await fillForm(page, { to: "1" });
  await preview(page);
  await clickButton(page, "Reset offsets");
  await waitForText(page, "the confirmation does not match");
  assert.equal(await consume(), "");
  await page.getByLabel("to confirm").fill(name);
  await clickButton(page, "Reset offsets");
  await waitForText(page, "Reset the offsets of 1 partition");
  assert.equal(await consume(), "b\nc\n");
}

for (const javaScriptEnabled of [true, false]) {
  const mode = javaScriptEnabled ? "with" : "without";
  pageTest(
    `user creates a topic, produces and searches ${mode} JavaScript`,
    (page) => createProduceAndSearch(page, `orders-${mode}-script`),
    { javaScriptEnabled },
  );
  pageTest(
    `user resets a group ${mode} JavaScript`,
    (page) => resetGroup(page, `billing-${mode}-script`),
    { javaScriptEnabled },
  );
}

pageTest("live tail shows new matching records, and reports a gap after a pause", async (page) => {
  await createTopic("logs", "error 0\n");
  await page.goto("records?topic=logs&search=error");
  await clickLink(page, "Live tail");
  await waitForText(page, "0 received");
  await cluster.run("produce logs", "error 1\ninfo\nerror 2\n");
  await waitForText(page, "2 received");
  await clickButton(page, "Pause");
  await cluster.run("produce logs", "error 3\n");
  await clickButton(page, "Resume");
  await waitForText(page, "The stream was interrupted");
  await waitForText(page, "0 received");
  await cluster.run("produce logs", "error 4\n");
  await waitForText(page, "error 4");
  const values = await page.locator(".record-preview:last-child").allTextContents();
  assert.deepEqual(values, ["error 4", "error 2", "error 1"]);
});

pageTest("markup in records, group IDs and client IDs stays text", async (page) => {
  const markup = (name: string) => `"'><img data-injected src=x onerror=alert(1)>&lt;${name}`;
  const expectText = async (...names: string[]) => {
    for (const name of names) await waitForText(page, markup(name));
    assert.equal(await page.locator("[data-injected]").count(), 0);
  };
  await createTopic("markup", "first\n");
  await page.goto("records?topic=markup&live=true");
  await waitForText(page, "0 received");
  const produce = ["produce", "markup", "--key-separator=|", `--header=name=${markup("header")}`];
  await cluster.run(produce, `${markup("key")}|${markup("value")}\n`);
  await page.locator(".record > summary").click();
  await expectText("key", "value", "header");
  await page.goto(`records?${new URLSearchParams({ topic: "markup", search: markup("value") })}`);
  await expectText("key", "value", "header");
  assert.equal(await page.getByRole("searchbox").inputValue(), markup("value"));

  // The group appears through a live update.
  await page.goto("groups");
  await joinGroup(cluster, {
    groupId: markup("group"),
    clientId: markup("client"),
    topic: "markup",
  });
  await expectText("group");
  await clickLink(page, markup("group"));
  await expectText("client", "group");
});

pageTest("user filters and creates topics with the keyboard alone", async (page) => {
  const activate = async (role: "link" | "button", name: string) => {
    await tabTo(page, page.getByRole(role, { name, exact: true }).first());
    await page.keyboard.press("Enter");
  };
  await page.goto("topics");
  await activate("link", "Skip to content");
  await page.locator("main:focus").waitFor();
  await page.keyboard.type("/a/b\n");
  await page.waitForURL(/filter=a%2Fb/);
  await activate("link", "Create topic");
  await tabTo(page, page.locator("input[name=topic]"));
  await page.keyboard.type("typed\n");
  await activate("button", "Create topic");
  await waitForText(page, "Created topic typed");
  await cluster.run("produce typed --no-create", "record\n");
});
