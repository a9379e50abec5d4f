"""Chooses the two models of a bare copy: the default one, and a small one that adds faults if it has none."""

from __future__ import annotations

from collections.abc import Collection, Mapping
from dataclasses import replace

from pyspec.lang import syntax as s
from pyspec.run.verbs.bare.folding import get_truth
from pyspec.run.verbs.bare.splices import ParsedText

#: A model that pins no more states than this is searched in seconds.
_FEW_STATES = 1_500_000
_CHOICES = ("check", "skip")


def write_models(file: ParsedText, gone: Collection[str]) -> str:
    """The text of the chosen models, without their counts and without settings for the names that are `gone`."""
    models = {decl.name: decl for decl in file.decls if isinstance(decl, s.ModelDecl)}
    if not models:
        return ""
    models = {name: _inherit(model, models) for name, model in models.items()}
    first = models.get("ci") or next(iter(models.values()))

    def rank(model: s.ModelDecl) -> tuple[bool, bool, bool]:
        """Faults come first. A model that sets a switch may have turned a guarantee off."""
        switches = [setting for setting in model.settings if get_truth(setting.value) is not None]
        return _has_faults(first) or _has_faults(model), _runs_in_ci(model), not switches

    others = [model for model in models.values() if _is_candidate(model, first, gone)]
    chosen = [first, max(others, key=rank)] if others else [first]
    return "\n".join(_write_model(file, model, gone) for model in chosen)


def _inherit(model: s.ModelDecl, models: Mapping[str, s.ModelDecl]) -> s.ModelDecl:
    """The model with the settings that it has from others in its file, except their counts."""
    if model.base is None or model.base.name not in models:
        return model
    base = _inherit(models[model.base.name], models)
    replaced = {_name_subject(setting) for setting in model.settings if setting.kind not in ("limit", "skip")}
    kept = [setting for setting in base.settings if setting.kind != "count" and _name_subject(setting) not in replaced]
    return replace(model, base=base.base, settings=(*kept, *model.settings))


def _name_subject(setting: s.SettingDecl) -> str:
    """What a setting is about. It replaces the inherited ones with the same subject."""
    if setting.kind in ("count", "violated"):
        return "expect"
    if setting.kind in _CHOICES:
        return "check"
    return setting.name or setting.kind


def _is_candidate(model: s.ModelDecl, first: s.ModelDecl, gone: Collection[str]) -> bool:
    """Whether a model is small, passes, and differs from the first in a setting that stays."""
    counts = [setting.number for setting in model.settings if setting.kind == "count"]
    is_small = _runs_in_ci(model) or (bool(counts) and min(counts) <= _FEW_STATES)
    passes = all(setting.kind != "violated" for setting in model.settings)
    kept = [setting for setting in model.settings if setting.kind != "count" and setting.name not in gone]
    return is_small and passes and any(setting not in first.settings for setting in kept)


def _runs_in_ci(model: s.ModelDecl) -> bool:
    return model.name.startswith("ci")


def _has_faults(model: s.ModelDecl) -> bool:
    return any(setting.kind == "<=" and setting.value != s.Literal(0) for setting in model.settings)


def _write_model(file: ParsedText, model: s.ModelDecl, gone: Collection[str]) -> str:
    values = []
    lines = []
    for setting in model.settings:
        if setting.kind in _CHOICES:
            if names := [name for name in setting.words[1:] if name not in gone]:
                lines.append(f"{setting.kind} {', '.join(names)}")
        elif setting.kind == "count" or any(name in gone for name in (setting.name, *setting.words)):
            continue
        elif isinstance(setting.value, s.Literal):
            values.append(file.quote(setting))
        else:
            lines.append(file.quote(setting).replace("\n", "\n    "))
    if values:
        lines.insert(0, ", ".join(values))
    if model.doc is not None:
        quotes = '"""' if {"\n", '"'} & set(model.doc) else '"'
        lines.insert(0, f"{quotes}{model.doc}{quotes}")
    heading = f"model {model.name}" + (f" from {model.base.name}" if model.base else "")
    return heading + (":" if lines else "") + "".join(f"\n    {line}" for line in lines) + "\n"
