// Lists the pages of the console, with parameters that match the demo data.

import type { Page } from "playwright-core";
import { clickButton, waitForText, waitUntilLoaded } from "./actions.js";

/** The pages that show the state of the cluster, by name. */
export const VIEWS = {
  cluster: "./",
  partition: "partition?topic=orders&partition=1",
  broker: "broker?broker=1&filter=retention",
  topics: "topics",
  topic: "topic?topic=orders",
  records: "records?topic=orders",
  "live-tail": "records?topic=orders&live=true",
  groups: "groups",
  group: "group?group=billing",
  "lagging-group": "group?group=analytics",
  timeline: "timeline",
  maintenance: "maintenance?nodes=1",
  acls: "security",
  access: "security?tab=access&principal=User:billing&operation=read&resource=topic:orders",
  users: "security?tab=users",
  quotas: "security?tab=quotas",
  certificates: "security?tab=certificates",
};

/** The forms, filled in so that they can be previewed. */
export const FORMS = {
  "create-topic": "create-topic?topic=refunds&partitions=6",
  "delete-topic": "delete-topic?topic=orders",
  "add-partitions": "add-partitions?topic=orders&partitions=12",
  reassign: "reassign?topic=orders&replication_factor=2",
  "change-topic-setting": "change-topic-setting?topic=orders&key=retention.ms&value=3600000",
  "change-broker-setting": "change-broker-setting?key=log.retention.ms&value=3600000",
  produce: "produce?topic=orders&key=order-1&value=cancelled",
  "reset-offsets": "reset-offsets?group=analytics&to=latest",
  "delete-group": "delete-group?group=analytics",
  "add-acls": "add-acls?principal=User:billing&resource=topic:payments&producer=true",
};

export const OTHER_PAGES = {
  record: "records?topic=orders&limit=1",
  "remove-acls": "remove-acls?principal=User:billing",
  "cancel-reassignment": "cancel-reassignment?topic=orders",
  login: "login",
};

export const ERROR_PAGES = {
  "unknown-topic": "topic?topic=unknown",
  "unknown-page": "unknown",
};

export async function visit(page: Page, url: string): Promise<void> {
  await page.goto(url);
  await waitUntilLoaded(page);
}

export async function preview(page: Page): Promise<void> {
  await clickButton(page, "Preview");
  await waitForText(page, "Nothing has changed yet");
  await waitUntilLoaded(page);
}

/** Opens the start page and waits until it has assessed the cluster's health. */
export async function waitForHealth(page: Page, health: "Healthy" | "Unhealthy"): Promise<void> {
  await page.goto("./");
  await waitForText(page, new RegExp(`^${health}$`), "[data-health]");
}
