// @ts-check
// Updates pages in place, follows streams, and handles the theme and keyboard shortcuts. The server
// renders and escapes all markup. Everything except live updates works without this script.

const REQUEST_TIMEOUT_MS = 15_000;
const STREAM_ROWS_MAX = 500;
const STREAM_RETRY_MS = 2000;

const root = document.documentElement;
/** @type {WeakSet<Element>} The regions that are already being updated. */
const started = new WeakSet();
let pageLoadedAt = Date.now();

/** @param {number} milliseconds @returns {Promise<void>} */
function delay(milliseconds) {
  return new Promise((resolve) => setTimeout(resolve, milliseconds));
}

/** @returns {Promise<void>} */
async function untilVisible() {
  while (document.hidden) {
    await new Promise((resolve) =>
      document.addEventListener("visibilitychange", resolve, { once: true }),
    );
  }
}

/** @param {string} markup @returns {DocumentFragment} */
function parse(markup) {
  const template = document.createElement("template");
  template.innerHTML = markup;
  return template.content;
}

/**
 * Returns a key that is equal for two versions of the same node.
 * @param {Node} node @returns {string}
 */
function identity(node) {
  if (!(node instanceof Element)) return node.nodeName;
  const names = ["id", "name", "data-live", "data-stream", "data-copy"];
  const title = node.matches("section") ? node.querySelector("h2")?.textContent : "";
  return [
    node.nodeName,
    node.classList[0],
    title,
    ...names.map((it) => node.getAttribute(it)),
  ].join();
}

/**
 * Gives `target` the children of `source`. Matching nodes are reused, which preserves focus,
 * selection, input and scroll positions.
 * @param {Node} target @param {Node} source @returns {void}
 */
function patchChildren(target, source) {
  /** @type {Map<string, ChildNode[]>} */
  const unused = new Map();
  for (const child of target.childNodes) {
    const key = identity(child);
    if (!unused.has(key)) unused.set(key, []);
    unused.get(key)?.push(child);
  }
  const children = [...source.childNodes].map((wanted) => {
    const existing = unused.get(identity(wanted))?.shift();
    if (existing) patch(existing, wanted);
    return existing ?? wanted;
  });
  for (const obsolete of [...unused.values()].flat()) obsolete.remove();
  let next = target.firstChild;
  for (const child of children) {
    // Moving a node would remove its focus, so its siblings move around it.
    if (child === next || child.contains(document.activeElement)) next = child.nextSibling;
    else target.insertBefore(child, next);
  }
}

/** @param {Node} target @param {Node} source @returns {void} */
function patch(target, source) {
  if (target.isEqualNode(source)) return;
  if (!(target instanceof Element && source instanceof Element)) {
    target.nodeValue = source.nodeValue;
    return;
  }
  if (target.matches("[data-live], [data-stream], [data-keep], noscript")) return;
  for (const name of new Set([...target.getAttributeNames(), ...source.getAttributeNames()])) {
    const value = source.getAttribute(name);
    if (name === "open" || value === target.getAttribute(name)) continue;
    if (value === null) target.removeAttribute(name);
    else target.setAttribute(name, value);
  }
  patchChildren(target, source);
}

/**
 * Reloads a live region, or the page if `region` is its main element.
 * @param {HTMLElement} region @returns {Promise<void>}
 */
async function update(region) {
  const signal = AbortSignal.timeout(REQUEST_TIMEOUT_MS);
  const response = await fetch(region.dataset.live ?? location.href, { signal });
  if (response.redirected || response.status === 401) return location.reload();
  // A proxy's error page has no such header.
  if (!response.headers.has("content-security-policy")) throw new Error(response.statusText);
  if (!response.headers.get("content-type")?.startsWith("text/html")) throw new Error("not HTML");
  const content = parse(await response.text());
  if (region.dataset.live) return patchChildren(region, content);
  if (response.status === 403 && !content.getElementById("main")) return location.reload();
  for (const selector of ["#main", "#sections", "title"]) {
    const [target, source] = [document.querySelector(selector), content.querySelector(selector)];
    if (!target || !source) throw new Error(response.statusText);
    patch(target, source);
  }
  pageLoadedAt = Date.now();
}

/** @param {HTMLElement} region @returns {Promise<void>} */
async function poll(region) {
  if (!region.dataset.live) await delay(Number(region.dataset.interval));
  while (region.isConnected && region.dataset.interval) {
    await untilVisible();
    const succeeded = await update(region).then(
      () => true,
      () => false,
    );
    document.getElementById("offline")?.toggleAttribute("hidden", succeeded);
    startRegions();
    await delay(Number(region.dataset.interval));
  }
}

/**
 * @param {HTMLElement} region @param {(reason: string) => void} onEnd @returns {EventSource}
 */
function openStream(region, onEnd) {
  const source = new EventSource(region.dataset.stream ?? "");
  const [rows, status] = [
    region.querySelector("[data-rows]"),
    region.querySelector("[data-status]"),
  ];
  source.addEventListener("rows", (event) => {
    rows?.prepend(parse(JSON.parse(event.data)));
    while (rows && rows.childElementCount > STREAM_ROWS_MAX) rows.lastElementChild?.remove();
  });
  source.addEventListener("open", () => status?.replaceChildren("Connected"));
  source.addEventListener("status", (event) =>
    status?.replaceChildren(parse(JSON.parse(event.data))),
  );
  source.addEventListener("failure", (event) => onEnd(`Failed: ${JSON.parse(event.data).message}`));
  source.addEventListener("error", () =>
    onEnd("The console is unreachable, has too many streams, or signed you out"),
  );
  return source;
}

/**
 * Keeps a stream open while the tab is visible and the user has not paused it.
 * @param {HTMLElement} region @returns {void}
 */
function follow(region) {
  const button = region.querySelector("[data-pause]");
  /** @type {EventSource | undefined} */
  let source;
  let isPaused = false;
  /** @param {string} status @returns {void} */
  const close = (status) => {
    source?.close();
    region.querySelector("[data-status]")?.replaceChildren(status);
  };
  /** @returns {void} */
  const reconcile = () => {
    if (isPaused || document.hidden || !region.isConnected) {
      close("Paused");
    } else if (!source || source.readyState === EventSource.CLOSED) {
      region.querySelector("[data-gap]")?.toggleAttribute("hidden", !source);
      source = openStream(region, (reason) => {
        close(`${reason}. Retrying…`);
        setTimeout(reconcile, STREAM_RETRY_MS);
      });
    }
  };
  button?.addEventListener("click", () => {
    isPaused = !isPaused;
    button.textContent = isPaused ? "Resume" : "Pause";
    reconcile();
  });
  document.addEventListener("visibilitychange", reconcile);
  reconcile();
}

/** @returns {void} */
function startRegions() {
  for (const region of document.querySelectorAll("[data-interval], [data-stream]")) {
    if (started.has(region) || !(region instanceof HTMLElement)) continue;
    started.add(region);
    if (region.dataset.stream) follow(region);
    else poll(region);
  }
}

/** @returns {void} */
function showAge() {
  const label = document.querySelector("[data-age]");
  const seconds = Math.floor(
    (Number(label?.getAttribute("data-age")) + Date.now() - pageLoadedAt) / 1000,
  );
  const age = seconds < 120 ? `${seconds} s` : `${Math.floor(seconds / 60)} min`;
  label?.replaceChildren(`Updated ${age} ago`);
}

/**
 * Applies and saves a theme, or applies the saved one.
 * @param {string} [theme] @returns {void}
 */
function applyTheme(theme) {
  try {
    root.dataset.theme = theme ?? localStorage.getItem("highwater-theme") ?? "";
    if (theme) localStorage.setItem("highwater-theme", theme);
  } catch {
    // Storage is disabled, so the choice applies only to this page.
  }
}

/** @param {HTMLElement} button @returns {Promise<void>} */
async function copy(button) {
  try {
    await navigator.clipboard.writeText(button.dataset.copy ?? "");
    button.textContent = "Copied";
  } catch {
    button.textContent = "Cannot copy";
  }
  await delay(1500);
  button.textContent = "Copy";
}

document.addEventListener("click", ({ target }) => {
  if (!(target instanceof HTMLElement)) return;
  if (target.matches("[data-copy]")) copy(target);
  if (target.matches("[data-theme-toggle]")) {
    const system = matchMedia("(prefers-color-scheme: dark)").matches ? "dark" : "light";
    applyTheme((root.dataset.theme || system) === "dark" ? "light" : "dark");
  }
});

document.addEventListener("keydown", (event) => {
  const search = document.querySelector("input[type=search]");
  const isTyping = document.activeElement?.matches("input, textarea, select");
  if (event.key === "/" && !isTyping && search instanceof HTMLElement) {
    event.preventDefault();
    search.focus();
  }
});

// A double click must not apply a change twice.
document.addEventListener("submit", (event) => {
  const form = event.target;
  if (!(form instanceof HTMLFormElement) || !form.matches(".change")) return;
  if (form.hasAttribute("aria-busy")) event.preventDefault();
  form.setAttribute("aria-busy", "true");
});
addEventListener("pageshow", () => document.querySelector(".change")?.removeAttribute("aria-busy"));

document.addEventListener("DOMContentLoaded", startRegions);
setInterval(showAge, 1000);
root.classList.add("has-script");
applyTheme();
