// Takes the place of the server in a static site (`pyspec explore --site`). SITE is the data that pyspec wrote.
// Stored runs are answered here until Python has loaded, and everything else by Python in worker.js.
"use strict";

const backend = (() => {
  const WORKER = new URL("worker.js", document.currentScript.src);
  const TYPING_PAUSE = 500;               // milliseconds without a key, after which errors are sought
  const ORIGINAL = SITE.files.texts;
  const drafts = { ...ORIGINAL };         // the texts in the editor
  let applied = ORIGINAL;                 // the texts that are explored
  let python = null;
  let calls = Promise.resolve();          // Python answers one after the other

  const differs = (texts, others) => Object.keys(texts).some((name) => texts[name] !== others[name]);

  // ---------------------------------------------------------------------------------------------- Python

  class Python {
    loaded = false;
    distinct = 0;

    constructor() {
      const from = SITE.pyodide.host ? ` from ${SITE.pyodide.host}` : "";
      find("python").textContent = `Python is loading${from}. The stored runs work meanwhile.`;
      this.ready = this.start().then(() => {
        this.loaded = true;
        find("python").textContent = "";
      }, (problem) => {
        if (this === python) find("python").textContent = `Python has not loaded, so only the stored runs work. ${problem.message}`;
        throw new Error("This needs Python, which has not loaded.");
      });
      this.ready.catch(() => {});         // reported above, and again by each command that needs it
    }

    async start() {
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
      await this.call("start", { pyodide: SITE.pyodide, files: SITE.files, place: SITE.places[0] });
      for (const trace of SITE.held) await this.call("open", trace);
      if (applied !== ORIGINAL) await this.call("edit", { texts: applied });
    }

    call(verb, asked) {
      this.distinct = 0;
      this.worker.postMessage({ verb, asked });
      return new Promise((resolve, reject) => { this.reply = { resolve, reject }; });
    }
  }

  // A busy worker hears no message, and shared memory needs headers that many hosts cannot send. So it is replaced.
  function stop() {
    if (!python?.loaded) return {};
    python.worker.terminate();
    python.reply.reject(new Error("The search was stopped."));
    python = new Python();
    return {};
  }

  // Another host's code gets the whole specification, so only this button fetches it.
  function offer_python(then) {
    const onclick = () => {
      python ??= new Python();
      notify({});
      if (document.body.dataset.view === "edit") show_view("edit");
      then?.();
    };
    return element("button", { textContent: `Load Python and an editor from ${SITE.pyodide.host}`, onclick });
  }

  function ask_python(verb, asked) {
    if (!python) {
      const again = () => act_and_show(verb === "arrow" && "walk", verb, asked);
      return Promise.reject(new Advice("This is not among the stored runs, so it needs Python.", offer_python(again)));
    }
    const made = calls.then(() => python.ready).then(() => python.call(verb, asked));
    calls = made.catch(() => {});
    return made;
  }

  // ----------------------------------------------------------------------------------------- stored runs

  function load_run(number) {
    return SITE.runs[number] ?? new Promise((resolve, reject) => {
      const src = `pyspec-runs/${number}.js`;
      const onerror = () => reject(new Error(`${src} could not be loaded.`));
      document.head.append(element("script", { src, onerror, onload: () => resolve(SITE.runs[number]) }));
    });
  }

  // The response to a command that only moves along a stored run; null if Python is to answer.
  async function answer_stored(verb, asked) {
    const number = SITE.places.findIndex((stored) => run_of(stored) === run_of(asked.place));
    const has_question = asked.filter || asked.watch || (asked.view === "graph" && asked.by);
    if (python?.loaded || applied !== ORIGINAL || number < 0 || has_question) return null;
    const run = await load_run(number), at = Number(new URLSearchParams(asked.place).get("at"));
    const to = { look: at, back: Math.max(at - 1, 0), forth: Math.min(at + 1, run.frames.length - 1), goto: asked.number };
    const frame = run.frames[to[verb]];
    if (!frame) return null;
    const parts = Object.fromEntries(Object.entries(frame.parts).map(([name, index]) => [name, run.fragments[index]]));
    return { ...frame, parts: { ...parts, chart: run.chart }, place: `${run_of(asked.place)}&at=${frame.at}` };
  }

  async function open_stored(number, at, asked) {
    const made = await send("look", { ...asked, place: `${run_of(SITE.places[number])}&at=${at}` });
    return applied === ORIGINAL ? { ...made, said: (await load_run(number)).said } : made;
  }

  async function send(verb, asked) {
    if (verb === "stop") return stop();
    if (verb === "progress") return { distinct: python?.distinct ?? 0, loading: !python?.loaded };
    if (verb === "machines" && applied === ORIGINAL) return { machines: SITE.machines };
    if (verb === "arrow" && applied === ORIGINAL && asked.link in SITE.arrows) return open_stored(...SITE.arrows[asked.link], asked);
    if (verb === "stored") return open_stored(asked.run, asked.at, asked);
    if (asked.place === "") return open_stored(SITE.first ?? 0, 0, asked);
    const made = (asked.place && await answer_stored(verb, asked)) || await ask_python(verb, asked);
    if (made.applied) applied = differs(asked.texts, ORIGINAL) ? asked.texts : ORIGINAL;
    for (const name of ["checked", "fields"]) if (name in made) put(name, made[name]);
    return made;
  }

  // ---------------------------------------------------------------------------------------------- editor

  function set_up_editor() {
    const file = find("file");
    let pause = null;
    const editor = new SpecEditor(find("text"), (text) => {
      drafts[file.value] = text;
      outdate();
      clearTimeout(pause);
      pause = setTimeout(diagnose, TYPING_PAUSE);
    });
    const open = () => {
      editor.open(drafts[file.value]);
      diagnose();
    };
    const apply = () => act("edit", { texts: { ...drafts } });

    function outdate() {
      put("checked", "");
      find("edited").hidden = !differs(drafts, ORIGINAL);
    }

    async function diagnose() {
      const texts = { ...drafts };
      // Without Python nothing is marked; the page says elsewhere that it has not loaded.
      const { errors = [] } = differs(texts, applied) ? await ask_python("diagnose", { texts }).catch(() => ({})) : {};
      if (differs(texts, drafts)) return;  // the places are out of date, and another call follows
      editor.mark(errors.filter((error) => error.file === file.value));
      find("mistake").textContent = errors.length ? `${errors[0].file}:${errors[0].line}: ${errors[0].text}` : "";
    }

    file.append(...Object.keys(drafts).map((name) => new Option(name, name)));
    file.addEventListener("change", open);
    // If Ace does not load, the plain text area stays.
    let ace_loading = null;
    document.addEventListener("view-edit", () => {
      if (python && SITE.editor) ace_loading ??= editor.load(SITE.editor).then(diagnose, () => {});
    });
    find("apply").addEventListener("click", apply);
    find("save-text").addEventListener("click", () => download(file.value.split("/").at(-1), drafts[file.value]));
    find("original").addEventListener("click", () => {
      if (differs(drafts, ORIGINAL) && !confirm("Discard your edits?")) return;
      Object.assign(drafts, ORIGINAL);
      outdate();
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

  async function begin() {
    if (SITE.pyodide.host) find("python").append("The stored runs need no other host. For your own steps and edits: ", offer_python());
    else python = new Python();
    put("overview", SITE.overview);
    put("fields", SITE.fields);
    set_up_editor();
    const has_link = location.hash.length > 1;
    show_view(has_link || SITE.first !== null ? "walk" : "overview");
    // A link may have to wait for Python. Meanwhile the page shows the start, and keeps the link.
    render(await answer_stored("look", { place: SITE.places[0] }));
    draw_machines(SITE.edition);
    open_link();
  }

  function link() {
    if (applied !== ORIGINAL) throw new Error("A link cannot carry your edits. Save the text (Edit) and the trace (Open) instead.");
    return `${location.href.split("#")[0]}#${place}`;
  }

  return { send, begin, link, edit: () => look_at("edit") };
})();
