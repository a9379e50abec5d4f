// Sends the page's commands to the server of `pyspec explore`. A static site has site.js in its place.
"use strict";

const backend = (() => {
  // Not in sessionStorage, which a duplicated tab inherits.
  const TAB = crypto.randomUUID();

  function post(verb, request, token) {
    const headers = { "Content-Type": "application/json", "X-Pyspec-Token": token };
    return fetch(`/do/${verb}`, { method: "POST", headers, body: JSON.stringify({ tab: TAB, ...request }) });
  }

  // The message has no token, since people paste such messages into reports.
  function explain_restart(why) {
    const link = `${location.origin}/#${new URLSearchParams(place)}`;  // which leaves nothing for a shell to expand
    const command = `${localStorage.command ?? "pyspec explore SPEC"} --at "${link}"`;
    return new Advice(`${why} This command opens the same run:`, element("pre", { textContent: command }));
  }

  async function send(verb, request) {
    // After a restart on the same port, the token of the new link also serves older tabs and links.
    for (const token of new Set([sessionStorage.token, localStorage.token].filter(Boolean))) {
      const response = await post(verb, request, token).catch(() => {
        throw explain_restart("The server has stopped.");
      });
      if (response.status === 403) continue;
      const made = await response.json();
      if (!response.ok) throw new Error(made.error);
      localStorage.token = sessionStorage.token = token;
      localStorage.command = made.command;
      return made;
    }
    throw explain_restart("This link is from an earlier session.");
  }

  return {
    send,
    begin: open_link,
    link: () => `${location.origin}/#token=${sessionStorage.token}&${place}`,
    edit: () => act("reload"),
  };
})();
