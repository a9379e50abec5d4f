// The text editor of a static site: a plain text area, which Ace replaces once it has loaded.
"use strict";

class SpecEditor {
  static RUNTIME = document.currentScript.src;

  constructor(area, on_edit) {
    Object.assign(this, { area, on_edit, ace: null, marks: [] });
    area.addEventListener("input", () => on_edit(area.value));
  }

  open(text) {
    this.area.value = text;
    this.is_opening = true;
    this.ace?.session.setValue(text);
    this.is_opening = false;
  }

  // Underlines each error, and puts its message at its line number.
  mark(errors) {
    if (!this.ace) return;
    const { session } = this.ace;
    for (const mark of this.marks) session.removeMarker(mark);
    this.marks = errors.map(({ line, column, end_line, end_column }) => {
      const end = end_line > line ? [end_line - 1, end_column - 1] : [line - 1, Math.max(end_column - 1, column)];
      return session.addMarker(new ace.Range(line - 1, column - 1, ...end), "mistake", "text");
    });
    session.setAnnotations(errors.map(({ line, text }) => ({ row: line - 1, text, type: "error" })));
  }

  async load({ script, style, rules }) {
    await Promise.all([SpecEditor.#fetch("script", "src", script), SpecEditor.#fetch("link", "href", style)]);
    ace.config.set("useStrictCSP", true);  // the page allows no inline styles
    const mode = new (ace.require("ace/mode/text").Mode)();
    mode.HighlightRules = class extends ace.require("ace/mode/text_highlight_rules").TextHighlightRules {
      constructor() {
        super();
        this.$rules = rules;
      }
    };
    mode.lineCommentStart = "#";
    const box = Object.assign(document.createElement("div"), { id: this.area.id });
    const theme = { cssClass: "spec" };    // explorer.css has the colours, light and dark
    const options = { mode, theme, showFoldWidgets: false, showPrintMargin: false, enableKeyboardAccessibility: true };
    this.area.replaceWith(box);
    this.ace = ace.edit(box, { ...options, value: this.area.value, textInputAriaLabel: this.area.ariaLabel });
    this.ace.on("change", () => this.is_opening || this.on_edit(this.ace.getValue()));
  }

  static #fetch(tag, attribute, { url, integrity }) {
    return new Promise((onload, onerror) => {
      const checked = integrity ? { integrity, crossOrigin: "anonymous" } : {};
      const source = { [attribute]: new URL(url, SpecEditor.RUNTIME), rel: "stylesheet" };
      document.head.append(Object.assign(document.createElement(tag), checked, source, { onload, onerror }));
    });
  }
}
