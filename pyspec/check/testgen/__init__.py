"""Generated tests: runs of a model that a program in any language can replay. docs/generated-tests.md has the files.

That page has the form of each value, and this is the rest. A file is a trace in ITF, with the two variables that
`quint run --mbt` adds. `#meta` has the `protocol`, the `model`, the format's version `"form": "1"`, and in `varTypes`
each variable's type in Apalache's notation. `vars` lists the variables. `--cover` takes every transition within the
model's `limit`, without symmetry or views. With `--max-seconds`, the files depend on the machine's speed.

Besides the declared variables and fields, a state has:

- `Server.up`, with `restart later`: which nodes are running.
- `network.Vote`: the messages of a type, as a set or a bag. A bag is a map from each element to its count.
- `network.Client.Server`: the `fifo` channels, as a map from (sender, receiver) to a sequence of messages without
  `from_` and `to`.
- `budget.crashes`: how many faults are left.
- `pyspec::disabled`, with `--disabled`: the steps that `pyspec.statemachine` would try although they are disabled.

A case of a union is written like a message, and so is a record whose fields are `tag` and `value`. Without fields, the
value is `"U_OF_UNIT"`. A field or tag that is a keyword of Python or Apalache gets an underscore, as in `from_`. A name
of the form `a_OF_B`, which Apalache reserves, gets a trailing `'`.

`mbt::actionTaken` is `init` in the first state, and later names the step:

- An action is `time_out`, or `Server_time_out` if another action has that name already.
- A handler is `on_Vote`. Further handlers of the message are `Server_on_Vote` and `on_Vote_2`.
- The faults of a node are `crash` and `restart`, and for a second role `Server_crash`.
- Those of the network are `lose_Vote`, `duplicate_Vote` and `forge_Vote`; with `fifo`, `lose_Client_Server` and
  `disconnect`.

`mbt::nondetPicks` has a field for every pick of the model. It is `{"tag": "Some", "value": VALUE}` if the step made
that pick, and otherwise `{"tag": "None", "value": {"#tup": []}}`. The action and its picks determine the next state. If
a step makes two picks named `x`, the second is `x_2`. The picks are:

- Each parameter, by its name.
- `node`, the node that takes a step of a role; `self_` if a parameter is called `node`.
- `msg`, the message that is received, lost, duplicated or forged, with its sender and receiver.
- `sender` and `receiver`, the ends of a `fifo` channel. In a role's handler, the receiver is `node`.
- `x`, what `any x in ...` chose. Inside a `for`, it is the sequence of those choices.
- `either`, the number of the branch, from 1.

A TLA+ module has no types. Strings and model values are strings. A function on `1..n` is a sequence, and so is the
empty function. A function on identifiers is a record, and any other is a map. An action is a disjunct of `Next`. Its
picks are the variables of the existential quantifiers around it, and its constant arguments. Read any other choice from
the next state.

These libraries read the files:

- The Rust crate `itf` 0.4: call `itf::trace_from_str`, and give a field such as `Server.term` a `#[serde(rename)]`.
- Quint Connect 0.1: its drivers and `switch!` work. It gets traces only by running `quint`, so put a script of that
  name on the path, which copies the files to the folder of `--out-itf`.
- Python's `itf-py`: call `value_from_json` for each variable, and for the `value` of each pick. `trace_from_json`
  cannot read Quint's form of picks.
"""
