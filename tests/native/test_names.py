"""What a specification calls things changes nothing in what generated C and Python do.

Specifications are renamed with the words of the code that was generated for them, and must give the same results.
"""

import ast
import builtins
import io
import keyword
import re
import tokenize
from functools import cache
from pathlib import Path
from random import Random

import pytest

from pyspec.base.diagnostics import SpecError
from pyspec.check import search
from pyspec.lang import load_spec, load_text
from pyspec.lang.text.lexer import HARD, SOFT, TOKEN
from pyspec.lang.typing.builtins import BUILTINS
from pyspec.lang.typing.names import RESERVED
from pyspec.model.data.errors import EvaluationError
from pyspec.model.data.operators import Names
from pyspec.model.data.state import State
from pyspec.model.data.values import Atom, Rec
from pyspec.model.instances.instance import instantiate
from pyspec.model.interpreter.layout import quoted
from pyspec.model.interpreter.machine import Machine
from pyspec.model.persistent.machine import FastModel
from pyspec.model.persistent.steps import every_argument
from pyspec.native.codegen.model import generate
from pyspec.native.search import engine
from tests import sweeps
from tests.random_specs import write_spec

pytestmark = pytest.mark.compiler

EVERY_NAME = Path(__file__).with_name("names.pspec").read_text()
#: Words that the language gives a meaning in some place.
LANGUAGE = {*HARD, *SOFT, *RESERVED, *BUILTINS, "self", "sender", "msg", "_"} | set(
    """via later fifo lossy duplicating unordered eventually always leads free violates unless crashes losses
    duplications disconnects symmetric distinct states violated enabled budget len majority""".split()  # noqa: SIM905
)
#: What is found by name on the objects that generated Python uses.
ATTRIBUTES = sorted({name for of in (Rec, Atom, Names, State, type) for name in dir(of)} - LANGUAGE)
MOST_STATES = 300

needs_compiler = pytest.mark.skipif(not engine.available(), reason="there is no C compiler")


def names_in(*texts):
    found = (one.group() for text in texts for one in TOKEN.finditer(text) if one.lastgroup == "name")
    return [name for name in dict.fromkeys(found) if name not in LANGUAGE]


def renamed(text, names):
    return TOKEN.sub(lambda one: names.get(one.group(), one.group()), text)


def python_words(instance):
    """The identifiers of both generated Python modules."""
    sources = (Machine(instance).source, FastModel(instance).generated.source)
    tokens = (token for source in sources for token in tokenize.generate_tokens(io.StringIO(source).readline))
    return {token.string for token in tokens if token.type == tokenize.NAME} - LANGUAGE


def c_code(instance):
    """The generated C, but for the comment that names a liveness property."""
    source = generate(instance, symmetry=False).source
    return re.sub(r"(?m)^ *\{ /\* \w+ \*/$", "{", source)


def summary(instance, result):
    """Counts and verdicts, in the order of the text and without names."""
    counts = result.distinct, result.generated, result.depth, [one.fired for one in result.actions]
    verdicts = {one.name: one.verdict for one in result.properties}
    in_order = [verdicts.get(one.name) for one in instance.spec.properties]
    return result.verdict, counts, in_order, result.error and result.error.code


def interpreted(instance):
    return summary(instance, search.check(instance, symmetry=False, keep_going=True, max_states=MOST_STATES))


def compiled(instance):
    return summary(
        instance, engine.check(instance, symmetry=False, keep_going=True, draft=True, threads=1, fallback=False)
    )


def stepped(instance):
    """How many states and steps the fast model of trace validation finds in its first levels."""
    model, steps = FastModel(instance), 0
    try:
        seen = level = set(model.initial())
        while level and len(seen) < MOST_STATES // 3:
            runs = ((one, state) for one in instance.spec.actions for state in level)
            after = [
                found
                for action, state in runs
                for args in every_argument(model, action, state, ())
                for found in model.run(action.name)(state, *args)
            ]
            level, steps = set(after) - seen, steps + len(after)
            seen = seen | level
    except EvaluationError, SpecError:
        return "error"
    return len(seen), steps


@cache
def original():
    """The instance with one name of every kind, and what the interpreter, the fast model and the C generator say."""
    instance = instantiate(load_text(EVERY_NAME))
    return instance, (interpreted(instance), stepped(instance), c_code(instance))


def assert_unchanged(names):
    instance = instantiate(load_text(renamed(EVERY_NAME, names)))
    assert (interpreted(instance), stepped(instance), c_code(instance)) == original()[1], names


def rotations(words):
    """Renamings that together give each word to each name of the specification."""
    own = names_in(EVERY_NAME)
    words = [word for word in words if word not in own]
    assert len(words) >= len(own)
    return [dict(zip(own, words[turn:] + words[:turn], strict=False)) for turn in range(len(words))]


@needs_compiler
def test_the_specification_with_every_kind_of_name_means_the_same_to_all():
    instance, (result, (states, steps), _) = original()
    assert result == compiled(instance)
    assert result[0] == "holds" and result[1][:2] == (states, steps + 2)


def test_every_name_may_be_a_word_of_the_generated_python():
    own = names_in(EVERY_NAME)
    other = instantiate(load_text(renamed(EVERY_NAME, {name: f"q{number}" for number, name in enumerate(own)})))
    for names in rotations(sorted(python_words(original()[0]) & python_words(other))):
        assert_unchanged(names)


@pytest.mark.slow
def test_every_name_may_be_a_keyword_a_builtin_or_an_attribute():
    for names in rotations(sorted({*ATTRIBUTES, *keyword.kwlist, *keyword.softkwlist, *dir(builtins)} - LANGUAGE)):
        assert_unchanged(names)


@pytest.mark.parametrize(
    "names",
    [
        {"amount": "hashed_late", "shade": "_name"},
        {"picked": "mro", "tally": "NAMES"},
        {"base": "items"},
        {"twice": "with_option"},
        {"base": "with_option"},
        {"Tiny": "Cell_type", "twice": "spread_params", "current": "then_1", "tally": "Agent_heard"},
        {"Figure": "PeerToPeer"},
        {"Cell": "PeerToPeer"},
        {"Hue": "PeerToPeer"},
    ],
    ids=lambda names: " ".join(names.values()),
)
def test_a_name_may_be_one_that_the_generators_make_up_or_rely_on(names):
    assert_unchanged(names)


@needs_compiler
@sweeps.run_each("renaming")
def test_a_random_specification_may_be_renamed_with_the_words_of_its_own_code(seed, tmp_path):
    """Half of the names stay, so that the new ones meet what the generators derive from those."""
    path, random = write_spec(seed, tmp_path), Random(seed)
    texts = {file: file.read_text() for file in sorted(tmp_path.glob("*.pspec"))}
    try:
        before = instantiate(load_spec(path))
    except SpecError:
        pytest.skip("the front end refuses this random specification")
    used = names_in(*texts.values())
    made = {name for one in (*before.spec.actions, *before.spec.properties) for name in one.name.split(".")}
    free = [name for name in used if not name.startswith(("random_", "part_", "base_")) and not name[-1].isdigit()]
    own = random.sample(free, len(free) // 2)
    words = {"python": python_words(before), "c": set(re.findall(r"\b[A-Za-z_]\w*", c_code(before))), "": {*ATTRIBUTES}}
    made |= {word for word in words["python"] if word.startswith("on_")}  # `fair on_M` means a handler
    pools = [sorted(pool - LANGUAGE - made - {*used}) for pool in words.values()]
    chosen = list(dict.fromkeys(random.choice(pools[0] if turn % 2 else random.choice(pools)) for turn in range(200)))
    for file, text in texts.items():
        file.write_text(renamed(text, dict(zip(own, chosen, strict=False))))
    after = instantiate(load_spec(path))
    expected = interpreted(before)
    assert (interpreted(after), stepped(after), c_code(after)) == (expected, stepped(before), c_code(before))
    _, (states, *_), verdicts, error = expected
    if states < MOST_STATES and (error or "incomplete" not in verdicts):
        assert compiled(after) == expected


TEXTS = ["*/ ??/ %s %n {x}", 'a \\" b \\\\', "\\N{", "''' \\u12", "a\0b", "a\rb\fc\x1ad", "ﬁ \u2028 😀", "\ud800"]


@needs_compiler
@pytest.mark.parametrize("text", TEXTS, ids=ascii)
def test_descriptions_and_messages_stay_text(text):
    written = re.sub(r'"""(.*)"""|"(.*)"', lambda _: f'"{text}"', EVERY_NAME).replace("tally < 9", "tally < 1")
    instance = instantiate(load_text(written))
    said = text.replace('\\"', '"').replace("\\\\", "\\")
    assert search.check(instance).error.message == engine.check(instance, draft=True).error.message == said
    assert stepped(instance) == "error"


@pytest.mark.parametrize("text", [*TEXTS, "\n", '"'], ids=ascii)
def test_a_quoted_name_is_an_ascii_literal_of_that_name(text):
    assert ast.literal_eval(quoted(text)) == text and quoted(text).isascii()


@needs_compiler
def test_several_parameters_may_be_called_underscore():
    text = "protocol p\nvar x: 0..3 = 0\ndef f(_: int, _: int) -> int: fold _ = 0, _ in [x]: 1\n"
    instance = instantiate(
        load_text(text + "action a(_ in 0..1, _ in 2..4): x = f(1, 2)\nlaw l(_: bool, _: bool): true\n")
    )
    assert interpreted(instance) == compiled(instance)
    assert stepped(instance) == (2, 12)


@pytest.mark.parametrize("check", [search.check, engine.check], ids=["python", "native"])
@pytest.mark.parametrize(
    "text",
    [
        "var x: bool = false\ninvariant deadlock_free: x\ndeadlock free\n",
        "network bag lossy\nmessage M\naction lose_M: send M\n",
        "role budget:\n    crashes: 0..3 = 0\nmodel ci: budget = 1, crashes <= 1\n",
    ],
    ids=["property", "action", "variable"],
)
def test_a_name_that_the_language_gives_to_something_else_is_refused(text, check):
    with pytest.raises(SpecError) as refused:
        check(instantiate(load_text("protocol p\n" + text)))
    assert refused.value.diagnostics[0].code in ("E0201", "E0202")
