"""Finds what SANY rejects in modules that parse: slips in names, in numbers of arguments, and in levels.

The translator reads only what a model uses, and lets a later definition win. So this pass comes first, and reads every
unit once, in order. Where it cannot know, as for a community module of unknown version, it accepts: a valid module is
never refused.

Read `symbols.py` for what a name stands for, `interfaces.py` for the built-in modules, then `expressions.py` and
`modules.py`. The rules are those of Lamport's Specifying Systems, chapter 17, as SANY applies them.
"""
