// The commands of the page. It holds the whole run as a text, its place, which is also in the address.
// Each command sends the place to `backend` (server.js or site.js), and gets the next one back.
"use strict";

const BUSY_AFTER = 400;                 // milliseconds
const questions = { watch: "", by: "" };  // the expressions of Value and of the graph, answered anew at each place
let place = "";
let queue = Promise.resolve();          // each command needs the place that the one before it leads to
let drawn_edition = null;               // the text that the state diagrams are of
let waiting = null;                     // the step that the slider asked for last

// ---------------------------------------------------------------------------------------------- requests

function act(verb, asked = {}) {
  queue = queue.then(() => run_command(verb, asked)).catch(report);
  return queue;
}

async function run_command(verb, asked) {
  const room = find("diagram").clientWidth || innerWidth - 32;
  const request = { place, room, view: document.body.dataset.view, filter: find("filter").value, ...questions, ...asked };
  const slow = setTimeout(busy, BUSY_AFTER);
  try {
    const made = await backend.send(verb, request);
    const is_quiet = verb === "look" && !asked.is_link && !made.said && !made.wrong;
    if (!is_quiet) notify(made);
    render(made);
    remember(made.place, asked.is_link);
    if (made.edition !== drawn_edition) draw_machines(made.edition);
    return made;
  } finally {
    clearTimeout(slow);
    find("busy").hidden = true;
  }
}

async function busy() {
  find("busy").hidden = false;
  while (!find("busy").hidden) {
    const made = await backend.send("progress", {}).catch(() => ({}));
    const count = made.distinct > 1 ? `: ${made.distinct.toLocaleString("en")} states` : "";
    find("busy-text").textContent = made.loading ? "Waiting for Python …" : `Searching${count} …`;
    find("stop").hidden = Boolean(made.loading);
    await new Promise((after) => setTimeout(after, 300));
  }
}

// This needs a search, so the other commands do not wait for it.
async function draw_machines(edition) {
  drawn_edition = edition;
  put_machines('<p class="note">Drawing the state diagram …</p>');
  try {
    const made = await backend.send("machines", {});
    if (edition === drawn_edition) put_machines(made.machines);
  } catch (problem) {
    drawn_edition = null;
    put_machines("");
    report(problem);
  }
}

// ------------------------------------------------------------------------------------------------ places

const run_of = (text) => text.replace(/&at=\d+$/, "");

// Each other run is a new entry in the history, so the browser's Back button undoes what replaced a run.
function remember(next, is_link) {
  const is_other_run = run_of(next) !== run_of(place);
  if (is_other_run) find("scenario-text").textContent = "";
  history[is_other_run && !is_link ? "pushState" : "replaceState"](null, "", `#${next}`);
  place = next;
  list_bookmarks();
}

function open_link() {
  const parts = location.hash.slice(1).split("&").filter(Boolean);
  const token = parts.find((part) => part.startsWith("token="));
  if (token) sessionStorage.token = token.slice("token=".length);
  const wanted = parts.filter((part) => part !== token).join("&");
  place ||= wanted;
  return act("look", { place: wanted, is_link: true });
}

async function copy_link() {
  if (place.startsWith("held=")) throw new Error("A link cannot hold a log or a recorded trace. Save the trace instead (Open).");
  const link = backend.link();
  try {
    await navigator.clipboard.writeText(link);
    notify({ said: "<p>Link copied.</p>" });
  } catch {
    prompt("The link to this run", link);
  }
}

// Bookmarks are pairs of a name and a place, which the browser keeps for each protocol.
const bookmarks_key = () => `bookmarks of ${document.title}`;
const read_bookmarks = () => new Map(JSON.parse(localStorage.getItem(bookmarks_key())));

function change_bookmarks(change) {
  const bookmarks = read_bookmarks();
  change(bookmarks);
  localStorage.setItem(bookmarks_key(), JSON.stringify([...bookmarks]));
  list_bookmarks();
}

function list_bookmarks() {
  find("marks").replaceChildren(...[...read_bookmarks()].map(([name, marked]) => {
    const row = element("li"), remove = () => change_bookmarks((bookmarks) => bookmarks.delete(name));
    row.append(
      element("button", { textContent: name, onclick: () => act("look", { place: marked }) }),
      element("button", { textContent: "remove", ariaLabel: `remove ${name}`, onclick: remove }),
    );
    return row;
  }));
}

function mark() {
  const name = prompt("A name for this position", find("position").textContent);
  if (name) change_bookmarks((bookmarks) => bookmarks.set(name, place));
}

// ---------------------------------------------------------------------------------------------- commands

function show_view(view) {
  document.body.dataset.view = view;
  for (const button of document.querySelectorAll("nav button")) {
    button.setAttribute("aria-pressed", String(button.dataset.view === view));
  }
  document.querySelector(`[data-in="${view}"] .for-machines`)?.append(find("machines"));
  document.dispatchEvent(new Event(`view-${view}`));
}

function look_at(view) {
  show_view(view);
  return act("look");
}

// Until a link is open there is no place, and the empty one would replace the link.
function refresh() {
  if (place) act("look");
}

// Changes the view if the command succeeds.
async function act_and_show(view, verb, asked) {
  const made = await act(verb, asked);
  if (made && !made.wrong && view && view !== document.body.dataset.view) look_at(view);
}

async function save(kind, more = {}) {
  const made = await act(kind === "graph.svg" ? "save_graph" : "save", { kind, ...more });
  if (made?.file) download(made.name, made.file);
  return made?.file;
}

function download(name, text) {
  const link = element("a", { href: URL.createObjectURL(new Blob([text])), download: name });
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
  const link = event.target.closest("svg a")?.getAttribute("href");
  if (link) event.preventDefault();
  if (link?.startsWith("#node-")) act("unfold", { number: Number(link.slice("#node-".length)) });
  if (link?.startsWith("#arrow/")) act_and_show("walk", "arrow", { link });
  const button = event.target.closest("button");
  if (!button) return;
  const { do: verb, view, save: kind, then, ...given } = button.dataset;
  // The second click of a double click would hit whichever step has moved under the pointer.
  if (event.detail > 1 && button.closest("#moves")) return;
  if (button.closest("#outcome")) scrollTo(0, 0);  // to the explanation of the violation
  if (view) look_at(view);
  else if (kind) save(kind);
  else if (verb === "take") act(verb, { ...given, place });  // its number counts the steps that are shown now
  else if (verb) act_and_show(then, verb, given);
});

find("ask").addEventListener("submit", (event) => {
  event.preventDefault();
  const text = find("question").value, is_value = event.submitter?.value === "value";
  questions.watch = is_value ? text : "";
  if (is_value) act("look").then(() => find("answer").scrollIntoView({ block: "nearest" }));
  else act("find", { text });
});
find("by").addEventListener("submit", (event) => {
  event.preventDefault();
  questions.by = find("expression").value;
  act("look");
});
document.addEventListener("change", ({ target }) => {
  // A flaw may show only in its own model.
  if (target.name === "flaw" && target.checked && target.dataset.model) target.form.model.value = target.dataset.model;
});
find("chooser").addEventListener("submit", (event) => {
  event.preventDefault();
  act("choose", read_choice(event.target));
});
find("log").addEventListener("submit", async (event) => {
  event.preventDefault();
  const given = new FormData(event.target);
  const files = await Promise.all(given.getAll("files").map(text_of));
  act_and_show("walk", "log", { files, mapping: await text_of(given.get("mapping")) });
});
find("as-scenario").addEventListener("submit", async (event) => {
  event.preventDefault();
  find("scenario-text").textContent = await save("scenario.pspec", { name: find("scenario-name").value.trim() }) ?? "";
});
find("trace").addEventListener("change", async (event) => {
  const [file] = event.target.files;
  if (!file) return;
  await act_and_show("walk", "open", await text_of(file));
  event.target.value = "";
});
find("scrub").addEventListener("input", scrub);
find("filter").addEventListener("input", () => act("look"));
find("stop").addEventListener("click", () => backend.send("stop", {}));
find("dismiss").addEventListener("click", () => notify({}));
find("unfold-all").addEventListener("click", () => act("unfold"));
find("bookmark").addEventListener("click", mark);
find("link").addEventListener("click", () => copy_link().catch(report));
find("theme").addEventListener("click", () => theme(true));
find("help-button").addEventListener("click", () => find("keys").showModal());

const KEYS = {
  ArrowLeft: () => act("back"), ArrowRight: () => act("forth"), r: () => act("random"), s: () => find("start").click(),
  e: () => backend.edit(),
  f: () => find("filter").focus(), "/": () => find("question").focus(), m: mark, l: () => find("link").click(),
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
  refresh();
});
addEventListener("hashchange", open_link);
addEventListener("focus", refresh);  // the user may be back from editing the file

theme(false);
addEventListener("DOMContentLoaded", () => backend.begin());
