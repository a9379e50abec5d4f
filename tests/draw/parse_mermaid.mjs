// Usage: node parse_mermaid.mjs PACKAGE < diagrams.json
// Prints, for each diagram, Mermaid's error or (up to version 11, which shows its model) the labels that it has read.
import { readFileSync } from "node:fs";
import { JSDOM } from "jsdom";

globalThis.window = new JSDOM("").window;
globalThis.document = window.document;
const mermaid = (await import(process.argv[2])).default;

// Mermaid keeps the character reference #35; under this placeholder until it draws.
const shown = (text) => text.replace(/\uFB02\xB0\xB0(\d+)\xB6\xDF/g, (_, code) => String.fromCodePoint(code));

async function labels(text) {
  await mermaid.parse(text);
  if (!mermaid.mermaidAPI) return null;
  const { db } = await mermaid.mermaidAPI.getDiagramFromText(text.replace(/^---\n.*\n---\n/, ""));
  const found = db.getActors
    ? [...db.getActors().values()].map((one) => one.description).concat(db.getMessages().map((one) => one.message))
    : [...db.getVertices().values(), ...db.getEdges()].map((one) => one.text);
  return found.map((label) => shown(label ?? ""));
}

const answers = [];
for (const text of JSON.parse(readFileSync(0, "utf8"))) {
  answers.push(await labels(text).then((found) => ({ labels: found }), (error) => ({ error: error.message })));
}
console.log(JSON.stringify(answers));
