// The extension starts `pyspec lsp`, which does the work, and opens what that shows beside the text.
import * as fs from "node:fs";
import * as path from "node:path";
import * as vscode from "vscode";
import { LanguageClient } from "vscode-languageclient/node";

let client: LanguageClient | undefined;
/** The focus stays in the text, since the user may be typing again by the time that a result opens. */
const BESIDE = { viewColumn: vscode.ViewColumn.Beside, preserveFocus: true };

/** The command of the settings, of the folder's own environment, or of the path. */
function command(): string {
  const asked = vscode.workspace.getConfiguration("pyspec").get("path");
  if (typeof asked === "string" && asked) return asked;
  const own = process.platform === "win32" ? ".venv/Scripts/pyspec.exe" : ".venv/bin/pyspec";
  const folders = (vscode.workspace.workspaceFolders ?? []).map((folder) => path.join(folder.uri.fsPath, own));
  return folders.find((file) => fs.existsSync(file)) ?? "pyspec";
}

/** A picture in a tab of its own; it runs no scripts. */
async function picture(uri: vscode.Uri): Promise<void> {
  const text = Buffer.from(await vscode.workspace.fs.readFile(uri)).toString("utf8");
  const panel = vscode.window.createWebviewPanel("pspec", path.basename(uri.fsPath), BESIDE);
  panel.webview.html = `<!DOCTYPE html><meta http-equiv="Content-Security-Policy"
    content="default-src 'none'; img-src data:; style-src 'unsafe-inline'"><style>img { max-width: 100% }</style>
    <img alt="${encodeURIComponent(path.basename(uri.fsPath))}" src="data:image/svg+xml;base64,${Buffer.from(text).toString("base64")}">`;
}

export async function activate(): Promise<void> {
  const run = { command: command(), args: ["lsp"] };
  client = new LanguageClient("pyspec", "pyspec", run, {
    documentSelector: [{ language: "pspec" }, { language: "pspec-run" }],
    initializationOptions: { check: vscode.workspace.getConfiguration("pyspec").get("check") },
    middleware: {
      window: {
        async showDocument(params) {
          const uri = vscode.Uri.parse(params.uri);
          if (uri.path.endsWith(".svg")) await picture(uri);
          else await vscode.window.showTextDocument(uri, BESIDE);
          return { success: true };
        },
      },
    },
  });
  try {
    await client.start();
  } catch {
    const hint = "It is pyspec with its extra `editor`; the setting pyspec.path says where it is.";
    void vscode.window.showErrorMessage(`pyspec could not be started (${run.command}). ${hint}`);
  }
}

export async function deactivate(): Promise<void> {
  await client?.stop();
}
