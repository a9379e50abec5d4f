// Runs pyspec under Pyodide for a static site (site.js), in a worker so that the page stays responsive.
// The first message sets it up. Each later one is a command, and gets one reply.

let answers = null;

// Streaming needs the host to know the type of .wasm files, and Pyodide waits forever if it fails.
WebAssembly.instantiateStreaming = async (response, imports) => {
  try {
    return await WebAssembly.instantiate(await (await response).arrayBuffer(), imports);
  } catch (problem) {
    postMessage({ error: String(problem) });
    throw problem;
  }
};

async function download(name) {
  const response = await fetch(name);
  if (!response.ok) throw new Error(`${name}: ${response.status} ${response.statusText}`);
  return response.arrayBuffer();
}

async function start({ pyodide, ...setup }) {
  const [loader, engine, code] = await Promise.all([import(pyodide.loader), import(pyodide.engine), download("python.zip")]);
  const indexURL = new URL(pyodide.folder, location.href).href;
  const python = await loader.loadPyodide({ indexURL, createPyodideModule: engine.default });
  python.unpackArchive(code, "zip", { extractDir: "/code" });
  // The specification's folder is not on Python's path, so that none of its names can hide a module.
  python.runPython("import os, sys; sys.path[0] = '/code'; os.mkdir('/spec'); os.chdir('/spec')");
  const { BrowserAnswers } = python.pyimport("pyspec.explorer.site.browser");
  answers = BrowserAnswers(JSON.stringify(setup), (distinct) => postMessage({ distinct }));
  return {};
}

onmessage = async ({ data: { verb, asked } }) => {
  try {
    postMessage({ made: answers ? JSON.parse(answers.answer_json(verb, JSON.stringify(asked))) : await start(asked) });
  } catch (problem) {
    console.error(problem);
    postMessage({ error: String(problem.message ?? problem).trim().split("\n").at(-1) });
  }
};
