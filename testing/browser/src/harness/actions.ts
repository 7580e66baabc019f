// User actions and waits that several tests share.

import type { Page } from "playwright-core";
import type { Cluster } from "./cluster.js";

export function clickButton(page: Page, name: string): Promise<void> {
  return page.getByRole("button", { name, exact: true }).click();
}

export function clickLink(page: Page, name: string): Promise<void> {
  return page.getByRole("link", { name, exact: true }).first().click();
}

/** Fills in the controls with the given names. */
export async function fillForm(page: Page, values: Record<string, string>): Promise<void> {
  for (const [name, value] of Object.entries(values)) {
    const select = page.locator(`select[name=${name}]`);
    const control = page.locator(`[name=${name}]:visible`);
    await control.waitFor();
    await ((await select.count()) ? select.selectOption(value) : control.fill(value));
  }
}

export async function signIn(page: Page, user: string, password: string): Promise<void> {
  await page.getByLabel("User name").fill(user);
  await page.getByLabel("Password").fill(password);
  await clickButton(page, "Sign in");
}

export function waitForText(page: Page, text: string | RegExp, within = "main"): Promise<void> {
  return page.locator(within).getByText(text).filter({ visible: true }).first().waitFor();
}

/** Waits until no section of the page is still loading. */
export async function waitUntilLoaded(page: Page): Promise<void> {
  await page.waitForLoadState();
  await page.locator("[data-problem='202']").first().waitFor({ state: "detached" });
}

export async function signInAsAdmin(page: Page, cluster: Cluster): Promise<void> {
  await page.goto("login");
  await signIn(page, "admin", cluster.password);
  await page.getByRole("button", { name: "Sign out" }).waitFor();
}
