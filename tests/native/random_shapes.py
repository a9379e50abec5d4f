"""Random nested types, and specifications that store values of one and apply each operator of its kind to them.

The generated C has several forms of each type: a set is a word, several words or a list, and a record a number, bit
fields or a struct. The sizes here lie on both sides of those thresholds. Operands are variables, so nothing is folded.
"""

from collections.abc import Callable
from dataclasses import dataclass
from random import Random

RANGES = ((0, 2), (-2, 1), (1, 64), (-3, 130), (5, 70_000), (-(2**30), 2**30))
KINDS = ("set", "bag", "seq", "map", "option", "tuple", "record", "union", "range", "long mask")
_OF_COLLECTIONS = """
number = len(a) ; flag = x in a ; c = a + b ; c = a + $one ; a += $one ; flag = exists y in $all: y != x
flag = all y in $all: y in b ; any y in $all => x = y ; number = count(y in $all where y in b)
any y in $all where y != x => when y in b => x = y ; flag = all y in $all, z in $all: y == x implies z == y
"""
#: The bodies of actions, by kind. `a` and `b` have the type, `x` its items, and `c` more room. `=>` is a new line.
BODIES = {
    "set": f"""{_OF_COLLECTIONS} c = a & b ; c = a - b ; a -= $one ; flag = a <= b ; flag = a < b ; flag = x in a + b
        c = {{y in a where y in b}} ; flag = a & b == {{}} ; any s in subsets(a) => c = s ; c = flatten({{a, b}})
        when len(a) == 1 => x = only(a) ; flag = x in a - b ; flag = x in {{y for y in b if y in a}}
        flag = exists y in a + b: y == x ; flag = all y in a - b: y != x ; flag = (a if x in b else b) != {{}}""",
    "bag": f"{_OF_COLLECTIONS} c = a - b ; a -= $one ; number = count(a, x) ; a += $one => a -= b",
    "seq": f"""{_OF_COLLECTIONS} flag = prefix(a, b) ; when a != [] => a = a[1:] ; when a != [] => x = last(a)
        any i in 0..len(a) - 1 => a[i] = x ; any i in 0..len(a) => c = a[i:] + a[:i] ; c = [y for y in a if y != x]
        any i in 0..len(a) - 1 => x = a[i] ; for y in a: c = [y] + c[:min(len(c), 1)] ; a = [x] + a
        when a != [] => c = update(a, len(a) - 1, x) ; when a != [] => x = first(a)""",
    "map": """any k in $key => a[k] = b[k] ; any k in $key => x = a[k] ; any k in $key => c = update(a, k, x)
        c = {k: x if a[k] == b[k] else a[k] for k in $key} ; number = count(k in $key where a[k] == x)
        any k in $key, j in $key => a[k] = x => b[j] = a[j] => when a != b ; for k in $key: a[k] = b[k]""",
    "option": "x = default(a, x) ; when a != none => x = a! ; c = x ; flag = a == x ; flag = a == none",
    "tuple": "x = a[0] ; c = (x, b[1]) ; flag = a[1] == b[1] ; a = (b[0], a[1])",
    "record": "x = a.one ; a.one = x ; a.two = b.two ; c = a.with(one = b.one) ; flag = a.two == b.two",
    "union": "when a is One$id => x = a.one ; flag = a is Two$id ; when a is One$id => a.one = x ; c = One$id(x)",
    "range": """number = a + b ; number = a - b ; number = a * b ; number = -a ; number = abs(a) ; number = min(a, b)
        number = max(a, b) ; when b != 0 => number = a // b ; when b != 0 => number = a % b ; number = a // 2
        number = a % -3 ; flag = a < b ; flag = a >= b ; flag = a - 1 in b..b + 1 ; flag = a + 1 in {b, x}
        number = len({a - b, a + b, -a, a * 2}) ; number = sum([abs(a - b), a // -2, a % 3, min(a, -b), max(-a, b)])""",
}
OF_ANY_KIND = """flag = a == b ; c = a ; c = a => b = c ; c = a if a != b else c ; number = len({a, b}) ; c = other(a)
    let kept = a => a = b => b = kept ; flag = is_held(a) => a = b => when flag != is_held(other(a))"""
#: These depend on the order of values, and so would end the symmetry of nodes.
IN_ORDER = "c = choose y in {a, b} ; for y in {a, b}: c = y"
OF_NUMBER_SETS = "when a != {} => x = min(a) ; when a != {} => x = max(a) ; number = sum(a)"


@dataclass
class Shape:
    """A type, a `wider` one, and values: `zero` names no node, and those of `draw` may name `n` and `m`."""

    kind: str
    text: str
    wider: str
    zero: str | None
    draw: Callable[[], str]
    item: Shape | None = None
    key: str = ""


class RandomShapes:
    def __init__(self, seed: int) -> None:
        self.dice = Random(seed)
        self.has_nodes = seed // len(KINDS) % 2 == 1
        self.declarations: list[str] = []
        self.shape = self.make(self.dice.choice((1, 1, 2, 3)), KINDS[seed % len(KINDS)])

    def make(self, depth: int, kind: str = "") -> Shape:
        dice = self.dice
        leaves = ("node", "struct") if self.has_nodes else ("range", "range", "bool", "long mask", "struct")
        kind = kind or dice.choice(KINDS if depth > 0 else leaves)
        if kind == "node":
            return Shape(kind, "Node", "Node", None, lambda: dice.choice("nm"))
        if kind == "bool":
            return Shape(kind, "bool", "bool", "false", lambda: dice.choice(("true", "false")))
        if kind == "range":
            return self.make_range(*dice.choice(RANGES))
        if kind == "long mask":
            item = self.make_range(-3, 130)
            if self.has_nodes:
                item = self.make_pair("tuple", self.with_zero(self.make(0, "node")), self.make_range(0, 40))
            return self.make_collection("set", item, 40)
        if kind == "struct":
            small = self.with_zero(self.make(0, "node" if self.has_nodes else "range"))
            return self.make_pair("tuple", small, self.make_range(-(2**61), 2**62))
        return self.make_nested(kind, depth)

    def make_range(self, low: int, high: int) -> Shape:
        texts = self.name(f"{low}..{high}"), self.name(f"{low - 1}..{high + 1}")
        return Shape("range", *texts, str(high), lambda: str(self.dice.choice((low, high, (low + high) // 2 + 1))))

    def make_nested(self, kind: str, depth: int) -> Shape:
        item = self.make(depth - 1)
        if kind in ("set", "bag", "seq"):
            return self.make_collection(kind, item, self.dice.choice((3, 4 if item.item else 24)))
        if kind == "option":
            return self.make_option(item)
        if kind == "map":
            return self.make_map(self.with_zero(item))
        if kind == "union":
            return self.make_union(item, self.make(depth - 1))
        return self.make_pair(kind, self.with_zero(item), self.with_zero(self.make(depth - 1)))

    def name(self, text: str) -> str:
        self.declarations.append(f"type T{len(self.declarations)} = {text}")
        return f"T{len(self.declarations) - 1}"

    def with_zero(self, shape: Shape) -> Shape:
        return shape if shape.zero else self.make_option(shape)

    def make_option(self, item: Shape) -> Shape:
        def draw() -> str:
            return "none" if self.dice.random() < 0.25 else item.draw()

        return item if item.kind == "option" else Shape("option", f"{item.text}?", f"{item.wider}?", "none", draw, item)

    def make_collection(self, kind: str, item: Shape, room: int) -> Shape:
        zero, form = {"set": ("{}", "{%s}"), "bag": ("{}", "bag(%s)"), "seq": ("[]", "[%s]")}[kind]

        def draw() -> str:
            items = [item.draw() for _ in range(self.dice.choice((0, 1, 2, 2)))]
            return form % ", ".join(items) if items else zero

        return Shape(kind, f"{kind}[{item.text}, {room}]", f"{kind}[{item.wider}, {room + 1}]", zero, draw, item)

    def make_map(self, item: Shape) -> Shape:
        keys = {"Node": "n", "(Node, bool)": "(m, true)"} if self.has_nodes else {"-1..1": "1", "bool": "false"}
        written, special = self.dice.choice(list(keys.items()))
        key = self.name(written)
        k = key.lower()

        def draw() -> str:
            return f"{{{k}: {item.draw()} if {k} == {special} else {item.draw()} for {k} in {key}}}"

        zero = f"{{{k}: {item.zero} for {k} in {key}}}"
        return Shape("map", f"map[{key}, {item.text}]", f"map[{key}, {item.wider}]", zero, draw, item, key)

    def make_pair(self, kind: str, one: Shape, two: Shape) -> Shape:
        name = ""
        texts = f"({one.text}, {two.text})", f"({one.wider}, {two.wider})"
        if kind == "record":
            name = f"R{len(self.declarations)}"
            texts = name, name
            self.declarations.append(f"record {name}(one: {one.text}, two: {two.text})")
        return Shape(
            kind, *texts, f"{name}({one.zero}, {two.zero})", lambda: f"{name}({one.draw()}, {two.draw()})", one
        )

    def make_union(self, one: Shape, two: Shape) -> Shape:
        n = len(self.declarations)
        self.declarations.append(f"union U{n}: One{n}(one: {one.text}) | Nil{n} | Two{n}(two: {two.text}, on: bool)")

        def draw() -> str:
            return self.dice.choice((f"One{n}({one.draw()})", f"Two{n}({two.draw()}, true)", f"Nil{n}")[: 2 + n % 2])

        return Shape("union", f"U{n}", f"U{n}", f"Nil{n}", draw, one)

    def list_bodies(self) -> list[str]:
        shape = self.shape
        tables = [BODIES[shape.kind], OF_ANY_KIND]
        if not self.has_nodes:
            tables.append(IN_ORDER)
        if shape.kind == "set" and shape.item.kind == "range":
            tables.append(OF_NUMBER_SETS)
        one, whole = {"bag": ("bag(x)", "elements(a)"), "seq": ("[x]", "set(a)")}.get(shape.kind, ("{x}", "a"))
        text = ";".join(tables).replace("$one", one).replace("$all", whole).replace("$key", shape.key)
        bodies = text.replace("$id", shape.text[1:]).replace("\n", ";").split(";")
        return [body.strip().replace(" => ", "\n    ") for body in bodies if body.strip()]

    def write(self) -> str:
        """A specification whose first step stores operands, and whose second applies one operator."""
        shape = self.shape
        item = shape.item or shape
        values = [shape.draw() for _ in range(4)]
        operands = [(a, b, item.draw()) for a, b in zip(values, values[1:] + values[-1:], strict=True)]
        stores = "    or:\n".join(f"        a = {a}\n        b = {b}\n        x = {x}\n" for a, b, x in operands)
        lines = [
            "protocol shapes\nsort Node",
            *self.declarations,
            f"var a, b: {shape.text} = {shape.zero}\nvar c: {shape.wider} = {shape.zero}",
            f"var x: {item.text} {f'= {item.zero}' if item.zero else 'in Node'}",
            f"var flag: bool = false\nvar number: {-(2**61)}..{2**61} = 0\nvar stage: 0..2 = 0",
            f"def other(v: {shape.text}) -> {shape.text}: b if v == a else a",
            f"def is_held(v: {shape.text}) -> bool: exists y in {{a, b}}: y != v",
            f"action store(n, m: Node):\n    when stage == 0\n    stage = 1\n    either:\n{stores}",
            "invariant alike: c != a or a == b\nstep stays: stage == 0 or a' == a or b' == b",
            "reachable both: flag and is_held(a)",
            f"model ci: Node = {self.dice.choice((2, 3, 4)) if self.has_nodes else 1}",
        ]
        for number, body in enumerate(self.list_bodies()):
            lines.append(f"action apply_{number}:\n    when stage == 1\n    stage = 2\n    {body}")
        return "\n".join(lines) + "\n"
