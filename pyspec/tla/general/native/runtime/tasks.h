/* What Python calls. Each task gets its arguments as 64-bit words, and is run by run_task(), which catches failures. */

#define TASK(name) EXPORT u64 task_##name(const u64 *given)

typedef struct {
    u64 (*task)(const u64 *);
    u64 *words;
} Job;

static void run_job(void *argument) {
    Job *job = argument;
    job->words[0] = job->task(job->words);
}

/* The result takes the place of the first argument. */
EXPORT Failure run_task(u64 (*task)(const u64 *), u64 *words) { return catch_all(run_job, &(Job){task, words}); }

/* The life of a machine */

static Value make_empty_state(void) {
    Value made = allocate(STATE, width);
    scratch.floor = scratch.held = scratch.top;
    return made;
}

TASK(open) { /* the host, the most bytes of an array and of the C stack, `variables`, `width` */
    host = (void *)given[0];
    array_bytes = given[1];
    stack_limit = (char *)__builtin_frame_address(0) - given[2];
    variables = given[3];
    width = given[4];
    heap = reserve(HEAP_BYTES);
    listed_end = FIRST_LISTED;
    records_end = FIRST_RECORD;
    described_end = FIRST_DESCRIBED;
    scratch.top = extent(0);
    scratch.holder = ABSENT;
    work = last_serial = 0;
    next_look = WORK_BETWEEN_LOOKS;
    memset(&shared, 0, sizeof shared);
    EACH(family, FAMILIES) families[family].size = 0;
    memset(short_domains, 0, sizeof short_domains);
    memset(recent, 0, sizeof recent);
    clear_index(&listed_values);
    clear_index(&described_sets);
    clear_index(&texts);
    clear_index(&numbers);
    clear_map(&answers);
    clear_map(&seen);
    clear_map(&transitions);
    extend(&stack, 0);
    extend(&characters, 0);
    extend(&pending, 0);
    empty_set = intern(SET, 0, 0, 0);
    no_state = make_empty_state(); /* memo.h relies on this and `current` being the first objects */
    current = make_empty_state();
    following = make_empty_state();
    object(no_state)->flags |= IS_PERMANENT;
    return (u64)heap;
}

TASK(close) {
    Index *indexes[] = {&listed_values, &described_sets, &texts, &numbers,
                        &answers.index, &seen.index, &transitions.index};
    EACH(at, sizeof indexes / sizeof *indexes) close_index(indexes[at]);
    close_arrays();
    if (heap) munmap(heap, HEAP_BYTES);
    heap = 0;
    return 0;
}

/* Values and programs */

TASK(get_no_state) { return no_state; }
TASK(make_infinite) { return lasting(describe(given[0], ENDLESS, 0, 0)); }

TASK(make_listed) { /* the kind, the domain, the number of items, and the items in order */
    u64 start = stack.count;
    EACH(at, given[2]) push(&stack, given[3 + at]);
    return pop_listed(given[0], given[1], start);
}

TASK(add_texts) { /* their number, and for each its length and its characters */
    const u64 *next = given + 1;
    EACH(text, given[0]) {
        begin_text();
        EACH(at, *next++) push(&characters, *next++);
        end_text();
    }
    return 0;
}

TASK(write_value) { /* returns where its text starts in `characters`, or ABSENT */
    begin_text();
    return write_value(given[0]) ? text_start(text_ends.count) : ABSENT;
}

TASK(make_cell) { /* a routine that captures nothing, and its result or 0 */
    Value made = allocate(CELL, 0);
    object(made)->routine = given[0];
    object(made)->result = given[1];
    return lasting(made);
}

/* A routine, its slots, and the number of its nodes. These follow, each after its parts, as the first five fields. */
TASK(define_routine) {
    Node *node = 0;
    EACH(at, given[2]) {
        const u64 *fields = given + 3 + 5 * (u64)at;
        node = (Node *)extend(&nodes, sizeof(Node) / 4 + 2 * fields[4]);
        *node = (Node){(Operation *)fields[0], fields[1], fields[2], fields[3], fields[4]};
        stack.count -= node->count;
        EACH(part, node->count) node->parts[part] = (Node *)(nodes.words + stack.words[stack.count + part]);
        push(&stack, (u32 *)node - nodes.words);
    }
    stack.count--;
    while (routines.count <= given[0] * sizeof(Routine) / 4) extend(&routines, sizeof(Routine) / 4);
    ((Routine *)routines.words)[given[0]] = (Routine){node, given[1]};
    return 0;
}

TASK(name_registers) {
    named_registers = given[0];
    level_name = given[1];
    queue_name = given[2];
    return 0;
}

/* Searches and walks */

TASK(prepare) { /* the number of actions, the permutations, and whether liveness needs the steps */
    refill(&fired, 2 * given[0], 0);
    group = object(given[1]);
    records_steps = given[2];
    key_start = group->size || shared.view != ABSENT ? variables : 0;
    key_size = key_start && shared.view != ABSENT ? 1 : variables;
    stored_words = 2 + key_start + key_size;
    return 0;
}

TASK(visit_initial) {
    visit_successors(ABSENT);
    return 0;
}

TASK(expand) {
    while (shared.expanded < shared.distinct && shared.expanded < shared.pause) expand_next();
    return 0;
}

TASK(list_starts) { /* the number of walks so far; returns whether there is an initial state */
    random_state = mix(mix(shared.seed, 0), given[0]);
    shared.walk = shared.seed;
    begin_draws(0);
    shared.source = ABSENT;
    shared.level = integer(0);
    take_steps(0, ABSENT, take_start);
    keep_admitted_starts();
    return starts.count > 0;
}

TASK(walk) { /* the most steps, and the share of neglected actions; returns the bytes that walks have left behind */
    neglected = given[1];
    walk(given[0]);
    if (records_steps) record_walk();
    return 2 * (u64)(listed_end - FIRST_LISTED) + 32 * (seen.index.count + listed_values.count);
}

/* Liveness */

TASK(evaluate_atom) { /* as evaluate_atom(), for the expanded states from the given one on */
    for (u32 source = given[4]; source < shared.expanded; source++)
        evaluate_atom(given[0], given[1], (Bits)given[2], (uint8_t *)given[3], source);
    return 0;
}

TASK(has_cut_steps) {
    EACH(source, shared.expanded) if (expansion(source)->is_at_limit) return true;
    return false;
}

TASK(find_lasso) { return find_lasso(); }
TASK(is_cut) { return is_cut((uint8_t *)given[0]); }

TASK(survey) {
    survey((uint8_t *)given[0]);
    return 0;
}

/* Checkpoints. Python copies the listed values and the arrays, and the indexes are made again. */

TASK(measure_values) { return 2 * (u64)(listed_end - FIRST_LISTED); }
TASK(resize_array) { return (u64)refill((Array *)given[0], given[1], 0); }

TASK(index_values) { /* their bytes */
    clear_index(&listed_values);
    listed_end = FIRST_LISTED + given[0] / 2;
    for (Value value = FIRST_LISTED; value < listed_end; value += extent(object(value)->size)) {
        Object *old = object(value);
        u32 hash = hash_listed(old->domain, old->items, old->size);
        Bucket *bucket;
        old->images = old->within = old->rank = old->family = old->inner_family = 0;
        if (old->flags & HAS_UNLISTED) continue; /* it refers to scratch, and no state has it */
        PROBE(bucket, &listed_values, hash);
        fill_bucket(&listed_values, bucket, hash, value);
    }
    return 0;
}

TASK(index_states) {
    EACH(number, shared.distinct) {
        const Value *key = stored(number)->items + key_start;
        u32 hash = hash_words(0, key, key_size);
        fill_bucket(&numbers, find_state(key, hash), hash, number + 1);
    }
    return 0;
}
