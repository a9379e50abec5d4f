// Takes the place of the server in a static site (`pyspec explore --site`). SITE is the data that pyspec wrote.
// Stored runs are answered here until Python has loaded, and everything else by Python in worker.js.
"use strict";

globalThis.static_site = (() => {
  const find = (name) => document.getElementById(name);
  const WORKER = new URL("worker.js", document.currentScript.src);
  const TYPING_PAUSE = 500;               // milliseconds without a key, after which errors are sought
  const ORIGINAL = SITE.files.texts;
  const drafts = { ...ORIGINAL };         // the texts in the editor
  let applied = ORIGINAL;                 // the texts that are explored
  let stored = { run: SITE.start, at: 0 };   // the position that the page shows, if Python does not know it yet
  let last_place = "";
  let python = null;
  let queue = Promise.resolve();          // commands for Python run one after the other
  let queued = 0;

  const differs = (texts, others) => Object.keys(texts).some((name) => texts[name] !== others[name]);

  // ---------------------------------------------------------------------------------------------- Python

  class Python {
    loaded = false;
    distinct = 0;

    constructor(place) {
      const from = SITE.pyodide.host ? ` from ${SITE.pyodide.host}` : "";
      find("python").textContent = `Python is loading${from}. The stored runs work meanwhile.`;
      this.ready = this.start(place).then(() => {
        this.loaded = true;
        find("python").textContent = "";
      }, (problem) => {
        if (this === python) find("python").textContent = `Python has not loaded, so only the stored runs work. ${problem.message}`;
        throw new Error("This needs Python, which has not loaded.");
      });
      this.ready.catch(() => {});         // reported above, and again by each command that needs it
    }

    async start(place) {
      if (location.protocol === "file:") {
        throw new Error("Browsers do not run it from disk: run `python -m http.server -b 127.0.0.1` in this folder, and open the address that it prints.");
      }
      this.worker = new Worker(WORKER, { type: "module" });
      this.worker.onerror = (event) => this.reply.reject(new Error(event.message ?? "worker.js could not be loaded."));
      this.worker.onmessage = ({ data }) => {
        if ("distinct" in data) this.distinct = data.distinct;
        else if ("error" in data) this.reply.reject(new Error(this.loaded ? `internal error, please report it: ${data.error}` : data.error));
        else this.reply.resolve(data.made);
      };
      await this.call("start", { pyodide: SITE.pyodide, files: SITE.files, choice: SITE.start.path.choice });
      if (applied !== ORIGINAL) await this.call("edit", { texts: applied });
      if (place) await this.call("restore", { place });
    }

    call(verb, asked) {
      this.distinct = 0;
      this.worker.postMessage({ verb, asked });
      return new Promise((resolve, reject) => { this.reply = { resolve, reject }; });
    }
  }

  // A busy worker hears no message, and shared memory needs headers that many hosts cannot send. So it is replaced.
  function stop() {
    if (!python?.loaded || !queued) return {};
    python.worker.terminate();
    python.reply.reject(new Error("The search was stopped. Python starts again, at the current step."));
    python = new Python(stored ? "" : last_place);
    return {};
  }

  async function ask_python(verb, asked) {
    python ??= new Python("");
    await python.ready;
    if (stored && verb !== "stored") await python.call("stored", { ...stored.run.path, at: stored.at });
    stored = null;
    const made = await python.call(verb, asked);
    if (made.applied) applied = differs(asked.texts, ORIGINAL) ? asked.texts : ORIGINAL;
    if (made.parts) last_place = made.place;
    return made;
  }

  function enqueue(verb, asked) {
    queued += 1;
    const made = queue.then(() => ask_python(verb, asked)).finally(() => { queued -= 1; });
    queue = made.catch(() => {});
    return made;
  }

  // ----------------------------------------------------------------------------------------- stored runs

  function load_run(number) {
    return SITE.runs[number] ?? new Promise((resolve, reject) => {
      const src = `pyspec-runs/${number}.js`;
      const onerror = () => reject(new Error(`${src} could not be loaded.`));
      document.head.append(Object.assign(document.createElement("script"), { src, onerror, onload: () => resolve(SITE.runs[number]) }));
    });
  }

  // The response for a step of a stored run; null if Python is to answer.
  function show_stored(run, at, asked) {
    const frame = run.frames[at];
    if (python?.loaded || !frame || asked.filter) return null;
    stored = { run, at };
    const parts = Object.fromEntries(Object.entries(frame.parts).map(([name, number]) => [name, run.fragments[number]]));
    return { ...frame, parts: { ...parts, chart: run.chart } };
  }

  async function open_stored(number, at, asked) {
    if (applied !== ORIGINAL) {
      throw new Error("The stored runs belong to the original text. Restore it (Edit), or search the edited one (Path).");
    }
    const run = await load_run(number);
    return show_stored(run, at, asked) ?? enqueue("stored", { ...asked, ...run.path, at });
  }

  async function send(verb, asked) {
    if (verb === "stop") return stop();
    if (verb === "progress") return { distinct: python?.distinct ?? 0, loading: !python?.loaded };
    if (verb === "stored") return open_stored(Number(asked.run), Number(asked.at), asked);
    if (verb === "restore" && applied === ORIGINAL) {
      const number = SITE.places.findIndex((places) => places.includes(asked.place));
      const start = asked.place === SITE.start.frames[0].place;
      if (start) return show_stored(SITE.start, 0, asked) ?? enqueue(verb, asked);
      if (number >= 0) return open_stored(number, SITE.places[number].indexOf(asked.place), asked);
    }
    if (!stored) return enqueue(verb, asked);
    const { run, at } = stored;
    const to = { look: at, back: Math.max(at - 1, 0), forth: Math.min(at + 1, run.frames.length - 1), goto: Number(asked.number) };
    return show_stored(run, to[verb], asked) ?? enqueue(verb, asked);
  }

  // ---------------------------------------------------------------------------------------------- editor

  function set_up_editor() {
    const file = find("file");
    let pause = null;
    const editor = new SpecEditor(find("text"), (text) => {
      drafts[file.value] = text;
      clearTimeout(pause);
      pause = setTimeout(diagnose, TYPING_PAUSE);
    });
    const open = () => {
      editor.open(drafts[file.value]);
      diagnose();
    };
    const apply = () => act("edit", { texts: { ...drafts } });

    async function diagnose() {
      const texts = { ...drafts };
      // Without Python nothing is marked; the page says elsewhere that it has not loaded.
      const { errors = [] } = differs(texts, applied) ? await enqueue("diagnose", { texts }).catch(() => ({})) : {};
      if (differs(texts, drafts)) return;  // the places are out of date, and another call follows
      editor.mark(errors.filter((error) => error.file === file.value));
      find("mistake").textContent = errors.length ? `${errors[0].file}:${errors[0].line}: ${errors[0].text}` : "";
    }

    file.append(...Object.keys(drafts).map((name) => new Option(name, name)));
    file.addEventListener("change", open);
    // If Ace does not load, the plain text area stays.
    const load_ace = () => SITE.editor && editor.load(SITE.editor).then(diagnose, () => {});
    document.querySelector('nav [data-view="edit"]').addEventListener("click", load_ace, { once: true });
    find("apply").addEventListener("click", apply);
    find("save-text").addEventListener("click", () => download(file.value.split("/").at(-1), drafts[file.value]));
    find("original").addEventListener("click", () => {
      if (differs(drafts, ORIGINAL) && !confirm("Discard your edits?")) return;
      Object.assign(drafts, ORIGINAL);
      open();
      apply();
    });
    find("check").addEventListener("submit", (event) => {
      event.preventDefault();
      put("checked", "");
      act("check", { texts: { ...drafts }, ...read_choice(event.target) });
    });
    addEventListener("beforeunload", (event) => { if (differs(drafts, ORIGINAL)) event.preventDefault(); });
    open();
  }

  // --------------------------------------------------------------------------------- used by explorer.js

  async function begin(place) {
    // Another host's code gets the whole specification, so it is fetched only when the reader asks for it.
    const { host } = SITE.pyodide;
    if (host) find("python").textContent = `To take your own steps or to edit, this page loads Python and an editor from ${host}.`;
    else python = new Python("");
    put("overview", SITE.overview);
    put("fields", SITE.fields);
    set_up_editor();
    const is_elsewhere = place && place !== SITE.start.frames[0].place;
    await look_at(is_elsewhere || SITE.first !== null ? "walk" : "overview");
    if (is_elsewhere) act("restore", { place });
    else if (SITE.first !== null) act("stored", { run: SITE.first, at: 0 });
  }

  function link(place) {
    if (applied !== ORIGINAL) throw new Error("A link cannot carry your edits. Save the text (Edit) and the trace (Open) instead.");
    return `${location.href.split("#")[0]}#${place}`;
  }

  return { send, begin, link };
})();
