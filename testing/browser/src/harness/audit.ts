// Checks the layout and accessibility of a page in both themes and at both widths.

import axe from "axe-core";
import type { Page } from "playwright-core";
import { VIEWPORTS } from "./browser.js";

declare global {
  interface Window {
    axe: typeof axe;
  }
}

/** The axe rules whose results depend on the theme. */
const COLOR_RULES = ["color-contrast", "link-in-text-block"];

export async function forEachAppearance(
  page: Page,
  visit: (device: string, theme: "light" | "dark") => Promise<unknown>,
): Promise<void> {
  for (const device of ["phone", "laptop"] as const) {
    await page.setViewportSize(VIEWPORTS[device]);
    for (const colorScheme of ["dark", "light"] as const) {
      await page.emulateMedia({ colorScheme, reducedMotion: "reduce" });
      await visit(device, colorScheme);
    }
  }
}

/** Returns any horizontal overflow, and the serious and critical findings of axe. */
export async function audit(page: Page): Promise<string[]> {
  // The CSP stays enabled: it does not apply to code that the debugging protocol evaluates.
  await page.evaluate(axe.source);
  const findings: string[] = [];
  await forEachAppearance(page, async (device, theme) => {
    const found = await page.evaluate(inspect, theme === "dark" ? { runOnly: COLOR_RULES } : {});
    findings.push(...found.map((finding) => `${device}, ${theme}: ${finding}`));
  });
  return findings;
}

/** Runs in the browser. */
async function inspect(options: axe.RunOptions): Promise<string[]> {
  const { violations } = await window.axe.run({
    ...options,
    preload: false,
    selectors: false,
    resultTypes: ["violations"],
  });
  const findings = violations
    .filter(({ impact }) => impact === "serious" || impact === "critical")
    .map(({ id, nodes: [first] }) => `${id}: ${first?.html} ${first?.failureSummary}`);
  const { scrollWidth, clientWidth } = document.documentElement;
  if (scrollWidth > clientWidth) findings.push(`overflow: ${scrollWidth - clientWidth} px`);
  return findings;
}
