// Shows responses: the HTML fragments that pyspec has made, the marks in the state diagrams, and notices.
"use strict";

const find = (name) => document.getElementById(name);
const element = (name, properties) => Object.assign(document.createElement(name), properties);
const shown = {};                       // part of the page -> its current HTML
let marks = { states: {}, arrows: {} };

// An error that comes with a way out: a command to copy, or a button.
class Advice extends Error {
  constructor(message, remedy) {
    super(message);
    this.remedy = remedy;
  }
}

// A browser takes `Server1.become_follower(Server2)` for one word, and breaks it wherever the line ends.
// This lets it break after punctuation instead, and after the underscores of a name too long for a narrow column.
const LONG_NAME = /\w{21}/;

function allow_breaks(part) {
  const walker = document.createTreeWalker(part, NodeFilter.SHOW_TEXT), texts = [];
  while (walker.nextNode()) texts.push(walker.currentNode);
  for (const text of texts) {
    if (text.parentElement.closest("svg, select, textarea, pre")) continue;
    const pieces = text.data.split(/(?<=\w[.([])/).flatMap((piece) => LONG_NAME.test(piece) ? piece.split(/(?<=_)/) : piece);
    if (pieces.length > 1) text.replaceWith(...pieces.flatMap((piece) => [element("wbr"), piece]).slice(1));
  }
}

function put(name, html) {
  if (shown[name] === html) return;
  const part = find(name), held = part.contains(document.activeElement) ? document.activeElement : null;
  const same = held?.dataset.do && `[data-do="${held.dataset.do}"]`;
  part.innerHTML = shown[name] = html;   // made by pyspec, which escapes all user text
  allow_breaks(part);
  if (name === "graph") part.scrollLeft = (part.scrollWidth - part.clientWidth) / 2;
  if (held) (part.querySelector(same || "button") ?? find("start")).focus({ preventScroll: true });
}

function render(made) {
  for (const [name, html] of Object.entries(made.parts)) put(name, html);
  find("title").textContent = document.title = made.title;
  find("title").title = made.about;
  find("position").textContent = made.position;
  allow_breaks(find("position"));
  Object.assign(find("scrub"), { max: Math.max(made.last, 1), value: made.at, disabled: made.last === 0 });
  find("scrub").setAttribute("aria-valuetext", made.position);
  find("back").disabled = made.at === 0;
  find("forth").disabled = made.at === made.last;
  const now = find("path").querySelector("[aria-current]"), list = find("path").querySelector("ol");
  if (now) list.scrollTop = now.offsetTop - list.offsetTop - list.clientHeight / 2;
  marks = made.marks;
  mark_machines();
}

// ---------------------------------------------------------------------------------------- state diagrams

function put_machines(html) {
  put("drawings", html);
  // A line is too thin to click, so it gets a wide and invisible twin.
  for (const line of find("drawings").querySelectorAll('a[href^="#arrow"] > path:first-of-type:last-of-type')) {
    const twin = line.cloneNode();
    twin.setAttribute("class", "target");
    line.before(twin);
  }
  mark_machines();
}

function mark_machines() {
  for (const badge of find("machines").querySelectorAll("foreignObject")) badge.remove();
  const links = [...find("machines").querySelectorAll("svg a")], drawn = new Set();
  for (const link of links) {
    const name = link.getAttribute("href");
    drawn.add(name);
    link.classList.toggle("marked", name in marks.states || name in marks.arrows);
    if (name in marks.states) link.ownerSVGElement.append(make_badge(link.querySelector("rect"), marks.states[name]));
  }
  const describe = ([name, text]) => links.length && !drawn.has(name) ? `${text} (not in the diagram's model)` : text;
  const taken = Object.entries(marks.arrows).map(describe);
  find("taken").textContent = taken.length ? `Last step: ${taken.join("; ")}` : "";
}

// The names of those who are in a state, in the empty last line of its box.
function make_badge(box, text) {
  const WIDTH = 300, HEIGHT = 20;
  const badge = document.createElementNS(box.namespaceURI, "foreignObject");
  const x = box.x.baseVal.value + (box.width.baseVal.value - WIDTH) / 2, y = box.y.baseVal.value + box.height.baseVal.value - HEIGHT;
  for (const [name, value] of Object.entries({ x, y, width: WIDTH, height: HEIGHT })) badge.setAttribute(name, value);
  badge.append(element("div", { className: "badge", textContent: text }));
  return badge;
}

// ----------------------------------------------------------------------------------------------- notices

function notify({ said = "", wrong = "" }) {
  find("said").innerHTML = said;
  find("wrong").innerHTML = wrong;
}

function report(problem) {
  notify({});
  find("wrong").append(element("p", { textContent: problem.message }), problem.remedy ?? "");
}
