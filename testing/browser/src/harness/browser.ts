// Launches Chromium and opens pages that record script errors, CSP violations and foreign requests.

import assert from "node:assert/strict";
import { existsSync } from "node:fs";
import { tmpdir } from "node:os";
import { delimiter, join } from "node:path";
import { type Browser, type BrowserContextOptions, chromium, type Page } from "playwright-core";

/** The timeout of every wait. It is long so that a slow machine does not fail a test. */
const TIMEOUT_MS = 60_000;

const DISABLED_FEATURES = [
  // The address bar's popups take a second of CPU time per window, even in headless mode.
  "WebUIOmniboxPopup,WebUIOmniboxAimPopup,PreloadTopChromeWebUI",
  // This list replaces Playwright's, so it repeats the entries for input and background requests.
  "AvoidUnnecessaryBeforeUnloadCheckSync,DestroyProfileOnBrowserClose,PaintHolding",
  "AimEnabled,MediaRouter,NetworkTimeServiceQuerying,OptimizationHints,PreconnectToSearch",
].join();

export const VIEWPORTS = {
  laptop: { width: 1360, height: 850 },
  phone: { width: 375, height: 740 },
};

export function launchBrowser(): Promise<Browser> {
  const directories = (process.env.PATH ?? "").split(delimiter);
  const executablePath =
    process.env.CHROMIUM ?? directories.map((it) => join(it, "chromium")).find(existsSync);
  assert(executablePath, "chromium is not on the PATH: install it, or set CHROMIUM to its path");
  return chromium.launch({
    executablePath,
    args: [
      "--disable-gpu",
      "--disable-quic",
      `--disable-features=${DISABLED_FEATURES}`,
      "--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 127.0.0.1",
    ],
    // Chromium creates a socket in TMPDIR, and does not start if its path exceeds 107 bytes.
    env: { ...process.env, TMPDIR: ".", XDG_CONFIG_HOME: tmpdir(), XDG_CACHE_HOME: tmpdir() },
  });
}

/** Opens a page with its own cookies. `problems` also covers other pages of the same context. */
export async function openPage(
  browser: Browser,
  baseURL: string,
  options: BrowserContextOptions = {},
): Promise<{ page: Page; problems: string[] }> {
  const context = await browser.newContext({ baseURL, viewport: VIEWPORTS.laptop, ...options });
  context.setDefaultTimeout(TIMEOUT_MS);
  const problems: string[] = [];
  context.on("weberror", (event) => problems.push(`script error: ${event.error().message}`));
  context.on("console", (message) => {
    // Chromium logs CSP violations and invalid SVG here, but also the status of error pages.
    if (message.type() === "error" && !message.text().startsWith("Failed to load resource")) {
      problems.push(`error in ${message.page()?.url()}: ${message.text()}`);
    }
  });
  context.on("request", (request) => {
    if (new URL(request.url()).origin !== new URL(baseURL).origin) {
      problems.push(`foreign request: ${request.url()}`);
    }
  });
  context.on("response", (response) => {
    const isAsset = ["script", "stylesheet", "image"].includes(response.request().resourceType());
    if (response.status() === 500 || (isAsset && !response.ok())) {
      problems.push(`status ${response.status()}: ${response.url()}`);
    }
  });
  return { page: await context.newPage(), problems };
}
