"""The layers of pyspec, for the test of its imports and for docs/architecture.md."""

#: package of pyspec -> packages of pyspec it may import besides itself. `pyspec/__init__.py` may use all but cli.
LAYERS: dict[str, set[str]] = {
    "base": set(),
    "lang": {"base"},
    "model": {"base", "lang"},
    "check": {"base", "lang", "model"},
    "native": {"base", "lang", "model", "check"},
    "prove": {"base", "lang", "model", "check", "native"},  # native walks, for samples of states
    "judge": {"base", "lang", "model"},  # never inference, whose results it checks
    "inference": {"base", "lang", "model", "judge"},
    "conform": {"base", "lang", "model", "check", "judge", "inference"},
    "histories": {"base", "native"},  # native compiles its search in C
    "draw": {"base", "lang", "model", "check", "native"},  # the native state graph, for diagrams of it
    "editor": {"base", "lang", "check"},  # check has the one list of warnings
    "observe": {"base", "histories"},
    "runtime": {"base"},
    "sim": {"base"},
    "services": {"base", "sim", "runtime"},
    "codecheck": {"base", "lang", "model", "judge", "inference", "conform", "histories", "draw", "sim", "services"},
    "refine": {"base", "lang", "model", "inference", "conform", "histories", "runtime"},
    "explorer": {"base", "lang", "model", "check", "native", "conform", "draw"},
    "tla": {"base", "lang", "model", "check", "native"},
}
LAYERS["run"] = set(LAYERS)
LAYERS["lsp"] = LAYERS["mcp"] = LAYERS["ext"] = set(LAYERS)
LAYERS["cli"] = set(LAYERS) - {"refine", "histories", "codecheck", "judge"}  # their verdicts come through pyspec.run
