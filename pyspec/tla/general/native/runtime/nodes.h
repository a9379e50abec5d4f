/* The nodes of expressions and statements. lowering.py finds each by its name. */

/* Control */

OPERATION(and) {
    EACH(at, node->count - 1) if (PART(at) == FALSE) return FALSE;
    return PART(node->count - 1);
}

OPERATION(or) {
    EACH(at, node->count - 1) if (PART(at) != FALSE) return TRUE;
    return PART(node->count - 1);
}

OPERATION(block) {
    EACH(at, node->count) YIELD_FROM(PART(at));
    return 0;
}

OPERATION(when) { /* the last part runs if all others are true */
    EACH(at, node->count - 1) if (PART(at) == FALSE) return 0;
    return PART(node->count - 1);
}

OPERATION(if) { return PART(0) != FALSE ? PART(1) : PART(2); }
OPERATION(not) { return boolean(PART(0) == FALSE); }
OPERATION(bind) { return frame[node->number] = PART(0); }
OPERATION(bind_if_any) { return boolean(frame[node->number] = PART(0)); }
OPERATION(yield) { return yield(PART(0)); }
OPERATION(give_up) { fail(UNSUPPORTED); }
OPERATION(fail) { fail(UNDEFINED); }

OPERATION(store) {
    frame[node->number] = PART(0);
    return 0;
}

OPERATION(unpack) { /* the first part into the locals that follow */
    Object *tuple = sequence_of(PART(0));
    require(tuple->size == node->count - 1);
    EACH(at, tuple->size) frame[node->parts[at + 1]->number] = tuple->items[at];
    return 0;
}

/* Loops: `number` is the slot of the item, and the parts are the items and the body. */

static Value take_into_loop(Consumer *self, Value item) {
    self->frame[self->node->number] = item;
    return evaluate(self->node->parts[1], self->frame);
}

OPERATION(for_stream) { return CONSUME(PART(0), .take = take_into_loop, .node = node, .frame = frame); }

OPERATION(for) {
    Value items = PART(0), mark = scratch.top;
    if (is_scratch(items)) return CONSUME(enumerate(items), .take = take_into_loop, .node = node, .frame = frame);
    Object *whole = object(items);
    EACH(at, whole->size) {
        spend(1);
        frame[node->number] = whole->items[at];
        YIELD_FROM(PART(1));
        release(mark);
    }
    return 0;
}

/* Routines: `number` is the routine. */

OPERATION(call) {
    Routine *routine = enter(node->number);
    Value inner[routine->slots + 1];
    EACH(at, node->count) inner[at] = PART(at);
    return evaluate(routine->body, inner);
}

static Value pack(Kind kind, Node *node, Value *frame) {
    Value made = allocate(kind, node->count);
    object(made)->routine = node->number;
    EACH(at, node->count) object(made)->items[at] = PART(at);
    work++;
    return made;
}

OPERATION(cell) { return pack(CELL, node, frame); }
OPERATION(closure) { return pack(CLOSURE, node, frame); }
OPERATION(force) { return settle(force_lazily(PART(0))); }
OPERATION(force_lazily) { return force_lazily(PART(0)); }

/* A constant that is computed at its first use. The node then becomes that value. */
OPERATION(once) {
    node->constant = PART(0);
    node->run = 0;
    return node->constant;
}

/* Values that are made of any number of parts */

static u64 push_parts(Node *node, Value *frame) {
    u64 start = stack.count;
    EACH(at, node->count) push(&stack, PART(at));
    return start;
}

OPERATION(row) { return pack(ROW, node, frame); }
OPERATION(set) { return pop_set(push_parts(node, frame)); }
OPERATION(function) { return pop_listed(FUNCTION, node->number, push_parts(node, frame)); } /* `number` is its domain */

OPERATION(set_of_stream) {
    u64 start = stack.count;
    CONSUME(PART(0), .take = take_onto_stack);
    return pop_set(start);
}

static Value take_and_hold(Consumer *self, Value item) {
    if (is_temporary(item)) hold(self->subject);
    push(&stack, item);
    return 0;
}

OPERATION(row_of_stream) {
    u64 start = stack.count;
    CONSUME(PART(0), .take = take_and_hold, .subject = allocate(ROW, 0));
    Value made = allocate_with(ROW, stack.words + start, stack.count - start);
    stack.count = start;
    return made;
}

/* Application */

INLINE Value apply(Value function, Value key) {
    work++;
    if (RARELY(!is_a(function, FUNCTION))) return apply_lazy(function, key);
    u32 at = find_key(object(function), key);
    require(at != ABSENT);
    return object(function)->items[at];
}

OPERATION(apply) {
    Value function = PART(0);
    return apply(function, PART(1));
}

#define FIELD_PLACES 4096
static u32 field_places[FIELD_PLACES]; /* guesses of where a constant key is in a domain */

INLINE Value read_field(Node *node, Value *frame) {
    Value function = PART(0), key = node->parts[1]->constant;
    work++;
    if (RARELY(!is_a(function, FUNCTION))) return apply_lazy(function, key);
    Value domain = object(function)->domain;
    u32 *known = field_places + (((domain >> 2) + key * 37 / 16) & (FIELD_PLACES - 1));
    u32 at = *known;
    if (RARELY(at >= object(domain)->size || object(domain)->items[at] != key)) {
        at = *known = position_of(key, object(domain));
        require(at != ABSENT);
    }
    return object(function)->items[at];
}

OPERATION(field) { return read_field(node, frame); }

OPERATION(field_equals) { /* the commonest test, as in `m.type = "vote"` */
    Value field = read_field(node, frame);
    return boolean(equal(field, PART(2)));
}

/* Operations that evaluate all their operands, `a`, `b` and `c`, in this order. Most have the names of the Python
 * functions that they stand for. The common ones read their operands themselves, and the others share the code. */

#define COMMON_OPERATION(name, count, result)              \
    OPERATION(name) {                                      \
        Value a = PART(0), b = count > 1 ? PART(1) : 0;    \
        return (result);                                   \
    }

OUTLINE void evaluate_parts(Node *node, Value *frame, Value *operands) {
    EACH(at, node->count) operands[at] = PART(at);
    if (node->place) shared.place = node->place;
    work++;
}

#define STRICT(name, result)                                         \
    OPERATION(name) {                                                \
        Value operands[3] = {0};                                     \
        evaluate_parts(node, frame, operands);                       \
        Value a = operands[0], b = operands[1], c = operands[2];     \
        return (result);                                             \
    }

/* `number` stands for the Python function. */
#define IN_PYTHON compute_in_python(node->number, operands, node->count)
#define ALSO_ON_STRINGS(name, result) STRICT(name, kind_of(a) == STRING ? IN_PYTHON : (result))

static Value flatten(Value sets) {
    Object *all = object(is_described(sets) ? listed(sets) : sets);
    return unite_all(all->items, all->size);
}

COMMON_OPERATION(same, 2, boolean(a == b))
COMMON_OPERATION(equal, 2, boolean(equal(a, b)))
COMMON_OPERATION(truth, 1, (require(a == TRUE || a == FALSE), a))
COMMON_OPERATION(less, 2, boolean(number_of(a) < number_of(b)))
COMMON_OPERATION(at_most, 2, boolean(number_of(a) <= number_of(b)))
COMMON_OPERATION(greater, 2, boolean(number_of(a) > number_of(b)))
COMMON_OPERATION(at_least, 2, boolean(number_of(a) >= number_of(b)))
COMMON_OPERATION(plus, 2, integer(number_of(a) + number_of(b)))
COMMON_OPERATION(minus, 2, integer(number_of(a) - number_of(b)))
COMMON_OPERATION(member, 2, boolean(member(a, b)))
COMMON_OPERATION(each, 1, is_a(a, SET) ? a : each(a))
COMMON_OPERATION(settle, 1, settle(a))
STRICT(times, integer(number_of(a) * number_of(b)))
STRICT(divide, divide(number_of(a), number_of(b)))
STRICT(modulo, modulo(number_of(a), number_of(b)))
STRICT(power, power(number_of(a), number_of(b)))
STRICT(greatest, extreme(a, true))
STRICT(least, extreme(a, false))
STRICT(lasting, lasting(a))
STRICT(interval, interval(a, b))
STRICT(union, unite(a, b))
STRICT(flatten, flatten(a))
STRICT(select, filter(FILTERED, a, b))
STRICT(intersect, intersect(a, b))
STRICT(subtract, subtract(a, b))
STRICT(is_subset, is_subset(a, b))
STRICT(cardinality, cardinality(a))
STRICT(is_finite, is_finite(a))
STRICT(Subsets, subsets(a))
STRICT(Sequences, sequences(a))
STRICT(Functions, functions(a, b))
STRICT(Rows, rows(a, b))
STRICT(LazyFunction, lazy_function(a, b))
COMMON_OPERATION(domain_of, 1, domain_of(a))
STRICT(values_of, values_of(function_of(a)))
COMMON_OPERATION(look_up, 2, look_up(function_of(a), b))
STRICT(put, put(a, b, c))
STRICT(map_to, map_to(a, b))
STRICT(merge, CACHED(OF_MERGE, a, b, merge(function_of(a), function_of(b))))
STRICT(items_of, (sequence_of(a), a))
STRICT(head, nonempty(a)->items[0])
STRICT(append, append_all(sequence_of(a), &b, 1))
STRICT(select_items, pop_sequence(push_passing(FILTERED, sequence_of(a), b)))
STRICT(length, integer(kind_of(a) == STRING ? text_length(a >> 4) : sequence_of(a)->size))
STRICT(concatenate, kind_of(a) == STRING ? join_strings(a, b) : concatenate(sequence_of(a), sequence_of(b)))
STRICT(to_string, to_string(a) ?: IN_PYTHON)
ALSO_ON_STRINGS(tail, tail(nonempty(a)))
ALSO_ON_STRINGS(subsequence, subsequence(sequence_of(a), number_of(b), number_of(c)))
ALSO_ON_STRINGS(is_prefix, is_prefix(a, sequence_of(b)))
STRICT(in_python, IN_PYTHON)
STRICT(get_register, get_register(a))
STRICT(set_register, set_register(a, b))
STRICT(print_value, print_value(a))
