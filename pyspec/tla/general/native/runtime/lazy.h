/* Sets and functions that are described instead of listed, as in ../../lazy.py, and the operations on any set.
 *
 * The items of a described set are its operands. Those of ROWS are a set for each key, and then the domain. */

#define MOST_ELEMENTS 1e6f
#define ENDLESS __builtin_inff()
#define VERY_MANY 1e30f /* stands for any larger finite number */
#define SHORT_INTERVAL 64

static Value settle_lazy(Value value);
static Value enumerate(Value set);
static bool member(Value item, Value set);

INLINE bool is_described(Value value) { return is_object(value) && object(value)->kind >= NATURALS; }
INLINE Value settle(Value value) { return RARELY(is_scratch(value)) ? settle_lazy(value) : value; }

static Value listed(Value set) {
    set = settle(set);
    require(is_a(set, SET));
    return set;
}

/* Making described sets */

static double count_of(Value set) { return is_described(set) ? object(set)->most : object(listed(set))->size; }
static double capped(double count) { return count > VERY_MANY && count != ENDLESS ? VERY_MANY : count; }
static double count_product(double left, double right) { return left && right ? capped(left * right) : 0; }

static double count_power(double base, double exponent) {
    if (exponent == 0) return 1;
    if (base <= 1) return base;
    if (base == ENDLESS || exponent == ENDLESS) return ENDLESS;
    if (exponent > 4096) return VERY_MANY;
    double result = 1;
    EACH(at, exponent) result = capped(result * base);
    return result;
}

static Index described_sets;
static Value described_end;

/* While there is room, a set with lasting operands exists once. What is learnt about it is then used again. */
static Value describe(Kind kind, double most, const Value *operands, u32 count) {
    u32 hash = hash_words(kind, operands, count);
    Bucket *bucket;
    work += 5;
    PROBE(bucket, &described_sets, hash) {
        Object *old = object(bucket->entry);
        if (bucket->hash == hash && old->kind == kind && old->size == count && same_words(old->items, operands, count))
            return bucket->entry;
    }
    Value made = allocate_with(kind, operands, count), kept = described_end;
    object(made)->most = capped(most);
    EACH(at, count) if (is_temporary(operands[at])) return made;
    if (kept + extent(count) >= FIRST_LISTED) return made;
    object(made)->flags |= IS_PERMANENT;
    memcpy(object(kept), object(made), 2 * extent(count));
    described_end += extent(count);
    fill_bucket(&described_sets, bucket, hash, kept);
    return kept;
}

static Value subsets(Value base) { return describe(SUBSETS, count_power(2, count_of(base)), &base, 1); }
static Value sequences(Value base) { return describe(SEQUENCES, count_of(base) ? ENDLESS : 1, &base, 1); }

static Value functions(Value keys, Value values) {
    keys = settle(keys);
    return describe(FUNCTIONS, count_power(count_of(values), count_of(keys)), (Value[]){keys, values}, 2);
}

static Value rows(Value domain, Value row) {
    u32 size = object(row)->size;
    Value operands[size + 1];
    double most = 1;
    EACH(at, size) most = count_product(most, count_of(operands[at] = object(row)->items[at]));
    operands[size] = domain;
    return describe(ROWS, most, operands, size + 1);
}

static Value interval(Value low, Value high) {
    int64_t first = number_of(low), last = number_of(high);
    if (last - first < SHORT_INTERVAL) return list_range(first, last);
    return describe(INTERVAL, last - first + 1, (Value[]){low, high}, 2);
}

static Value unite_all(const Value *sets, u32 count) {
    double most = 0;
    bool are_listed = true;
    EACH(at, count) {
        most += count_of(sets[at]);
        are_listed &= is_a(sets[at], SET);
    }
    if (!are_listed) return describe(UNION, most, sets, count);
    u64 start = stack.count;
    EACH(at, count) push_all(object(sets[at])->items, object(sets[at])->size);
    return pop_set(start);
}

static Value unite(Value left, Value right) {
    if (!is_a(right, SET)) return unite_all((Value[]){left, right}, 2);
    return is_a(left, SET) ? combine(OF_UNION, left, right) : unite_all((Value[]){right, left}, 2);
}

/* `test` is a closure for FILTERED, and a set for COMMON and DIFFERENCE. */
static bool passes(Kind kind, Value test, Value item) {
    Value mark = scratch.top;
    bool result = kind == FILTERED ? call(test, item, 0) == TRUE : member(item, test) == (kind == COMMON);
    release(mark);
    return result;
}

static u64 push_passing(Kind kind, Object *whole, Value test) {
    u64 start = stack.count;
    if (kind != FILTERED) {
        EACH(at, whole->size) if (passes(kind, test, whole->items[at])) push(&stack, whole->items[at]);
        return start;
    }
    Object *closure = object(test);
    Routine *routine = enter(closure->routine);
    Value frame[routine->slots], mark = scratch.top; /* one frame for all calls */
    EACH(at, closure->size) frame[at] = closure->items[at];
    spend(whole->size);
    EACH(at, whole->size) {
        frame[closure->size] = whole->items[at];
        if (evaluate(routine->body, frame) == TRUE) push(&stack, whole->items[at]);
        release(mark);
    }
    return start;
}

static Value filter(Kind kind, Value set, Value test) {
    if (is_described(set)) return describe(kind, object(set)->most, (Value[]){set, test}, 2);
    return pop_listed(SET, 0, push_passing(kind, object(listed(set)), test));
}

static Value intersect(Value left, Value right) {
    if (!is_a(right, SET)) return filter(COMMON, left, right);
    return is_a(left, SET) ? combine(OF_COMMON, left, right) : filter(COMMON, right, left);
}

static Value subtract(Value left, Value right) {
    return is_a(left, SET) && is_a(right, SET) ? combine(OF_DIFFERENCE, left, right) : filter(DIFFERENCE, left, right);
}

/* Membership */

static bool are_members(Value whole, Value set) {
    EACH(at, object(whole)->size) {
        Value item = object(whole)->items[at];
        if (!(is_object(item) && object(item)->within == set) && !member(item, set)) return false;
    }
    return true;
}

static bool has_element(Object *set, Value item) {
    Value *operands = set->items;
    Kind kind = kind_of(item);
    switch (set->kind) {
    case NATURALS:
    case INTEGERS:
        if (kind != INTEGER) break;
        return set->kind == INTEGERS || number_of(item) >= 0;
    case STRINGS:
        if (kind != STRING) break;
        return true;
    case INTERVAL:
        if (kind != INTEGER) break;
        return number_of(operands[0]) <= number_of(item) && number_of(item) <= number_of(operands[1]);
    case SUBSETS:
        if (kind != SET) break;
        return are_members(item, operands[0]);
    case SEQUENCES:
        if (kind != FUNCTION || !has_flag(item, IS_SEQUENCE)) break;
        return are_members(item, operands[0]);
    case FUNCTIONS:
        if (kind != FUNCTION) break;
        if (is_described(operands[0]) && kind_of(operands[0]) <= INTERVAL) return false;
        return equal(object(item)->domain, operands[0]) && are_members(item, operands[1]);
    case ROWS: {
        Value domain = operands[set->size - 1];
        if (kind != FUNCTION) break;
        if (object(item)->size && has_flag(item, IS_SEQUENCE) != has_flag(domain, IS_SEQUENCE)) break;
        if (object(item)->domain != domain) return false;
        EACH(at, set->size - 1) if (!member(object(item)->items[at], operands[at])) return false;
        return true;
    }
    case UNION:
        EACH(at, set->size) if (member(item, operands[at])) return true;
        return false;
    default:
        return member(item, operands[0]) && passes(set->kind, operands[1], item);
    }
    require(kind == MODEL_VALUE); /* TLC decides the membership of no other value of a wrong kind */
    return false;
}

static bool member(Value item, Value set) {
    work++;
    if (is_a(set, SET)) return is_element(item, set);
    require(is_described(set));
    if (is_temporary(set) || !is_object(item) || is_scratch(item)) return has_element(object(set), item);
    if (object(item)->within == set) return true;
    if (CACHED(OF_MEMBER, item, set, boolean(has_element(object(set), item))) == FALSE) return false;
    object(item)->within = set;
    return true;
}

/* Enumeration: streams of elements, in TLC's order */

static Value yield_and_release(Value item) {
    Value mark = scratch.top;
    spend(1);
    Value ended = yield(item);
    if (!ended) release(mark);
    return ended;
}

#define YIELD_FROM(stream)       \
    do {                         \
        Value ended = (stream);  \
        if (ended) return ended; \
    } while (0)

/* The subsets of one size that begin with the `count` items in `chosen`, and go on from `next` in the base. */
static Value enumerate_subsets(Object *base, u32 size, Value *chosen, u32 count, u32 next) {
    if (count == size) return yield_and_release(intern(SET, 0, chosen, size));
    for (; next + size - count <= base->size; next++) {
        chosen[count] = base->items[next];
        YIELD_FROM(enumerate_subsets(base, size, chosen, count + 1, next + 1));
    }
    return 0;
}

/* The functions that map the n-th key into `sets[n * step]`. */
static Value enumerate_functions(Value domain, const Value *sets, u32 step) {
    u32 size = object(domain)->size;
    Value *row = object(allocate(ROW, 3 * size))->items, *choices = row + size, *digits = choices + size;
    EACH(at, size) {
        choices[at] = listed(sets[at * step]);
        digits[at] = 0;
    }
    EACH(at, size) if (choices[at] == empty_set) return 0;
    for (;;) {
        EACH(at, size) row[at] = object(choices[at])->items[digits[at]];
        YIELD_FROM(yield_and_release(intern(FUNCTION, domain, row, size)));
        u32 turning = size;
        while (turning && ++digits[turning - 1] == object(choices[turning - 1])->size) digits[--turning] = 0;
        if (!turning) return 0;
    }
}

static Value take_if_passing(Consumer *self, Value item) {
    Object *set = object(self->subject);
    return passes(set->kind, set->items[1], item) ? yield(item) : 0;
}

static Value enumerate_described(Value described) {
    Object *set = object(described);
    Value *operands = set->items;
    switch (set->kind) {
    case INTERVAL:
        for (int64_t number = number_of(operands[0]); number <= number_of(operands[1]); number++)
            YIELD_FROM(yield_and_release(integer(number)));
        return 0;
    case SUBSETS: {
        Object *base = object(listed(operands[0]));
        Value *chosen = object(allocate(ROW, base->size))->items;
        EACH(size, base->size + 1) YIELD_FROM(enumerate_subsets(base, size, chosen, 0, 0));
        return 0;
    }
    case SEQUENCES:
        return enumerate_functions(empty_set, 0, 0);
    case ROWS:
        return set->most ? enumerate_functions(operands[set->size - 1], operands, 1) : 0;
    case FUNCTIONS:
        return enumerate_functions(listed(operands[0]), operands + 1, 0);
    case UNION: {
        Value *sets = object(allocate(ROW, set->size))->items;
        EACH(at, set->size) sets[at] = listed(operands[at]);
        return enumerate(unite_all(sets, set->size));
    }
    default:
        return CONSUME(enumerate(operands[0]), .take = take_if_passing, .subject = described);
    }
}

/* Checks that a set can be enumerated. One that was enumerated to its end before is listed, which cannot fail. */
static Value each(Value elements) {
    if (is_a(elements, SET)) return elements;
    require(is_described(elements) && object(elements)->most != ENDLESS);
    Object *set = object(elements);
    return set->result || set->flags & WAS_USED ? settle_lazy(elements) : elements;
}

static Value enumerate(Value set) {
    set = each(set);
    if (is_described(set)) {
        YIELD_FROM(enumerate_described(set));
        if (!is_a(set, INTERVAL)) object(set)->flags |= WAS_USED;
    } else {
        EACH(at, object(set)->size) YIELD_FROM(yield_and_release(object(set)->items[at]));
    }
    return 0;
}

static Value take_outsider(Consumer *self, Value item) { return member(item, self->subject) ? 0 : TRUE; }

static Value is_subset(Value left, Value right) {
    if (is_a(left, SET) && !is_temporary(right))
        return CACHED(OF_SUBSET, left, right, boolean(are_members(left, right)));
    return boolean(!CONSUME(enumerate(left), .take = take_outsider, .subject = right));
}

static Value cardinality(Value set) {
    if (is_a(set, INTERVAL)) return integer(number_of(object(set)->items[1]) - number_of(object(set)->items[0]) + 1);
    return integer(object(listed(set))->size);
}

static Value is_finite(Value set) {
    if (count_of(set) != ENDLESS) return TRUE;
    require(object(set)->kind < UNION);
    return FALSE;
}

/* Lazy functions. Their items are the keys and the rule. Their values so far are among the recent results. */

static u32 last_serial;

static Value lazy_function(Value keys, Value rule) { return allocate_with(LAZY_FUNCTION, (Value[]){keys, rule}, 2); }

static Value apply_rule(Value function, Value key) {
    Value mark = scratch.top, result = lasting(call(object(function)->items[1], function, key));
    release(mark);
    return result;
}

static Value apply_lazy(Value function, Value key) {
    require(is_a(function, LAZY_FUNCTION) && !is_scratch(key));
    Object *lazy = object(function);
    if (lazy->result) {
        u32 at = position_of(key, object(object(lazy->result)->domain));
        require(at != ABSENT);
        return object(lazy->result)->items[at];
    }
    if (!lazy->serial) lazy->serial = ++last_serial;
    require(last_serial != ABSENT); /* no two functions may get the same */
    Value known = recall(OF_APPLY, lazy->serial, key);
    if (known) return known;
    require(member(key, lazy->items[0]));
    return note(OF_APPLY, lazy->serial, key, apply_rule(function, key));
}

OUTLINE Value settle_lazy(Value value) {
    Object *lazy = object(value);
    u64 start = stack.count;
    if (lazy->result) return lazy->result;
    if (lazy->kind == LAZY_FUNCTION) {
        Value keys = settle(lazy->items[0]);
        if (is_described(keys)) return value;
        Object *domain = object(listed(keys));
        EACH(at, domain->size) push(&stack, (lazy->serial ? apply_lazy : apply_rule)(value, domain->items[at]));
        return lazy->result = pop_listed(FUNCTION, keys, start);
    }
    if (lazy->most > (lazy->kind >= FILTERED ? 100 : 1) * MOST_ELEMENTS) return value;
    CONSUME(enumerate_described(value), .take = take_onto_stack);
    return lazy->result = pop_listed(SET, 0, start);
}
