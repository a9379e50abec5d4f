// The page of `pyspec explore`: sends commands, and inserts the HTML fragments that come back.
"use strict";

const find = (name) => document.getElementById(name);
const site = globalThis.static_site;    // answers in place of the server, if there is none (site.js)
const shown = {};                       // part of the page -> its current HTML
let place = "";
let waiting = null;                     // the step that the slider asked for last
let last = 0;

// ---------------------------------------------------------------------------------------------- requests

function read_link() {
  const parts = location.hash.slice(1).split("&").filter(Boolean);
  const token = parts.find((part) => part.startsWith("token="));
  if (token && !site) sessionStorage.token = token.slice(6);
  return parts.filter((part) => part !== token).join("&");
}

async function send(verb, asked = {}) {
  const room = find("diagram").clientWidth || innerWidth - 32;
  const view = document.body.dataset.view;
  const request = { room, view, filter: find("filter").value, ...asked };
  return site ? site.send(verb, request) : post(verb, request);
}

async function post(verb, request) {
  const body = JSON.stringify({ tab: (sessionStorage.tab ??= crypto.randomUUID()), ...request });
  const headers = { "Content-Type": "application/json", "X-Pyspec-Token": sessionStorage.token ?? "" };
  const answer = await fetch(`/do/${verb}`, { method: "POST", headers, body });
  const made = await answer.json();
  if (!answer.ok) throw new Error(answer.status === 403
    ? "This link has expired or has no token. Use the link that `pyspec explore` prints; "
      + "pass the part of an old link after & to --at."
    : made.error ?? "unknown command");
  return made;
}

async function guarded(work) {
  try {
    return await work();
  } catch (problem) {
    const gone = !site && problem instanceof TypeError;
    find("wrong").textContent = gone ? "The server does not answer: `pyspec explore` has stopped." : problem.message;
  }
}

function act(verb, asked) {
  return guarded(async () => {
    const slow = setTimeout(busy, 400);
    try {
      const made = await send(verb, asked);
      show(made);
      return made;
    } finally {
      clearTimeout(slow);
      find("busy").hidden = true;
    }
  });
}

async function busy() {
  find("busy").hidden = false;
  while (!find("busy").hidden) {
    const made = await send("progress").catch(() => ({}));
    const count = made.distinct ? `: ${made.distinct.toLocaleString("en")} states` : "";
    find("busy-text").textContent = made.loading ? "Waiting for Python …" : `Searching${count} …`;
    find("stop").hidden = Boolean(made.loading);
    await new Promise((after) => setTimeout(after, 300));
  }
}

// --------------------------------------------------------------------------------------------- rendering

// A browser takes `Server1.become_follower(Server2)` for one word, and breaks it wherever the line ends.
// This lets it break after punctuation instead, and after the underscores of a name too long for a narrow column.
const LONG_NAME = /\w{21}/;

function allow_breaks(part) {
  const walker = document.createTreeWalker(part, NodeFilter.SHOW_TEXT), texts = [];
  while (walker.nextNode()) texts.push(walker.currentNode);
  for (const text of texts) {
    if (text.parentElement.closest("svg, select, textarea, pre, table")) continue;
    const pieces = text.data.split(/(?<=[.([])/).flatMap((piece) => LONG_NAME.test(piece) ? piece.split(/(?<=_)/) : piece);
    if (pieces.length > 1) text.replaceWith(...pieces.flatMap((piece) => [document.createElement("wbr"), piece]).slice(1));
  }
}

function put(name, html) {
  if (shown[name] === html) return;
  const part = find(name), held = part.contains(document.activeElement) ? document.activeElement : null;
  const same = held?.dataset.do && `[data-do="${held.dataset.do}"]`;
  part.innerHTML = shown[name] = html;   // made by pyspec, which escapes all user text
  allow_breaks(part);
  if (name === "graph") part.scrollLeft = (part.scrollWidth - part.clientWidth) / 2;
  if (held) (part.querySelector(same || "button") ?? part.closest("section, #along").querySelector("h2, [data-do=start]"))?.focus();
}

function show(made) {
  find("wrong").innerHTML = made.wrong ?? "";
  if (made.say) find("say").innerHTML = made.say;
  for (const name of ["answer", "checked", "fields"]) if (name in made) put(name, made[name]);
  if (!made.parts) return;
  for (const [name, html] of Object.entries(made.parts)) put(name, html);
  find("title").textContent = document.title = made.title;
  find("title").title = made.about;
  find("position").textContent = find("chart-position").textContent = made.position;
  last = made.last;
  Object.assign(find("scrub"), { max: Math.max(last, 1), value: made.at, disabled: last === 0 });
  find("scrub").setAttribute("aria-valuetext", made.position);
  document.querySelector('#along [data-do="back"]').disabled = made.at === 0;
  document.querySelector('#along [data-do="forth"]').disabled = made.at === last;
  place = made.place;
  history.replaceState(null, "", `#${place}`);
  const now = find("path").querySelector("[aria-current]"), list = find("path").querySelector("ol");
  if (now && list) list.scrollTop = now.offsetTop - list.offsetTop - list.clientHeight / 2;
}

function look_at(view) {
  document.body.dataset.view = view;
  for (const button of document.querySelectorAll("nav button")) {
    button.setAttribute("aria-pressed", String(button.dataset.view === view));
  }
  return act("look");
}

// --------------------------------------------------------------------------------------------- commands

async function mark() {
  const name = prompt("A name for this position", find("position").textContent);
  if (name) act("mark", { name });
}

async function copy_link() {
  if (!place) {
    find("wrong").textContent = "This path has no link: it comes from a log, or is too long. Save the trace instead (Open).";
    return;
  }
  const link = site ? await guarded(() => site.link(place)) : `${location.origin}/#token=${sessionStorage.token}&${place}`;
  if (!link) return;
  try {
    await navigator.clipboard.writeText(link);
    find("say").textContent = "Link copied.";
    find("link").textContent = "Copied";
    setTimeout(() => { find("link").textContent = "Link"; }, 1500);
  } catch {
    prompt("The link to this position", link);
  }
}

async function save(kind, more = {}) {
  const made = await act("save", { kind, ...more });
  if (made?.file) download(made.name, made.file);
  return made?.file;
}

function download(name, text) {
  const link = document.createElement("a");
  link.href = URL.createObjectURL(new Blob([text]));
  link.download = name;
  link.click();
  URL.revokeObjectURL(link.href);
}

async function scrub() {
  const first = waiting === null;
  waiting = Number(find("scrub").value);
  if (!first) return;                   // a request is in flight; the latest position is sent after it
  for (let asked = null; asked !== waiting;) {
    asked = waiting;
    await act("goto", { number: asked });
  }
  waiting = null;
}

function theme(next) {
  if (next) localStorage.theme = { "": "light", light: "dark", dark: "" }[localStorage.theme ?? ""];
  const chosen = localStorage.theme ?? "";
  if (chosen) document.documentElement.dataset.theme = chosen;
  else delete document.documentElement.dataset.theme;
  find("theme").textContent = { "": "◐ System", light: "○ Light", dark: "● Dark" }[chosen];
}

function read_choice(form) {
  const given = new FormData(form);
  return { model: given.get("model"), consts: given.get("consts"), flaws: given.getAll("flaw") };
}

const text_of = async (file) => ({ name: file.name, text: await file.text() });

// ----------------------------------------------------------------------------------------------- events

document.addEventListener("click", (event) => {
  const node = event.target.closest('a[href^="#node-"]');
  if (node) {
    event.preventDefault();
    act("unfold", { number: Number(node.getAttribute("href").slice(6)) });
    return;
  }
  const button = event.target.closest("button");
  if (!button) return;
  const { do: verb, view, save: kind, then, ...given } = button.dataset;
  if (view) look_at(view);
  else if (kind) save(kind);
  else if (verb) {
    act(verb, given).then((made) => then && made?.parts && look_at(then));
  }
});

find("ask").addEventListener("submit", (event) => {
  event.preventDefault();
  find("answer").replaceChildren();
  delete shown.answer;
  act(event.submitter?.value ?? "find", { text: find("question").value });
});
find("by").addEventListener("submit", (event) => {
  event.preventDefault();
  act("graph", { text: find("expression").value });
});
find("chooser").addEventListener("submit", (event) => {
  event.preventDefault();
  act("choose", read_choice(event.target));
});
find("log").addEventListener("submit", async (event) => {
  event.preventDefault();
  const given = new FormData(event.target);
  const files = await Promise.all(given.getAll("files").map(text_of));
  const made = await act("log", { files, mapping: await text_of(given.get("mapping")) });
  if (made?.parts) look_at("walk");
});
find("as-scenario").addEventListener("submit", async (event) => {
  event.preventDefault();
  find("scenario-text").textContent = await save("scenario.pspec", { name: find("scenario-name").value.trim() }) ?? "";
});
find("trace").addEventListener("change", async (event) => {
  const [file] = event.target.files;
  if (!file) return;
  const made = await act("open", await text_of(file));
  event.target.value = "";
  if (made?.parts) look_at("walk");
});
find("scrub").addEventListener("input", scrub);
find("filter").addEventListener("input", () => act("look"));
find("stop").addEventListener("click", () => send("stop"));
find("unfold-all").addEventListener("click", () => act("unfold"));
find("bookmark").addEventListener("click", mark);
find("link").addEventListener("click", copy_link);
find("theme").addEventListener("click", () => theme(true));
find("help-button").addEventListener("click", () => find("keys").showModal());

const KEYS = {
  ArrowLeft: () => act("back"), ArrowRight: () => act("forth"), r: () => act("random"), s: () => act("start"),
  e: () => site ? look_at("edit") : act("reload"),
  f: () => find("filter").focus(), "/": () => find("question").focus(), m: mark, l: copy_link,
  p: () => look_at("walk"), w: () => look_at("walk"),
  c: () => look_at("chart"), g: () => look_at("graph"), o: () => look_at("open"),
  "?": () => find("keys").showModal(),
};
document.addEventListener("keydown", (event) => {
  if (event.ctrlKey || event.metaKey || event.altKey || find("keys").open) return;
  if (event.target.closest("input, select, textarea, #text")) {
    if (event.key === "Escape") event.target.blur();
    return;
  }
  const work = /^[1-9]$/.test(event.key) ? () => act("take", { number: Number(event.key) }) : KEYS[event.key];
  if (!work) return;
  event.preventDefault();
  work();
});

let wide = innerWidth;
addEventListener("resize", () => {
  if (Math.abs(innerWidth - wide) < 40) return;
  wide = innerWidth;
  act("look");
});
addEventListener("hashchange", () => {
  const wanted = read_link();
  if (wanted && wanted !== place) act("restore", { place: wanted });
});

theme(false);
const wanted = read_link();
if (site) site.begin(wanted);
else if (wanted) act("restore", { place: wanted }).then((made) => made?.parts || act("look"));
else act("look");
