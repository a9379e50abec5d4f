/* Random walks, as in ../../walks.py. The store of search.h has the states of one walk at a time. */

EXPORT Array path; /* the numbers of the states of a walk, or of a lasso */
static Array starts;
static Map seen; /* hashes of states, only to count them */
static u64 random_state;

static u32 random_below(u32 count) { return number_below(random_state++, count); }

static Value take_start(Consumer *self, Value known) {
    Value *state = extend(&starts, variables + 1); /* one more, since there may be no variable */
    complete(object(known)->items, state);
    require_listed(state);
    return 0;
}

/* Writes a random successor, if there is one. First an action is chosen, so that none is favoured by its arguments. */
static bool choose_step(const Value *state, Value *after) {
    u64 start = stack.count;
    take_steps(state, take_step_onto_stack);
    u32 count = (stack.count - start) / (width + 1), steps_of[fired.count / 2 + 1], actions = 0, chosen = 0;
    Value *step = stack.words + start;
    stack.count = start;
    if (!count) return false;
    memset(steps_of, 0, sizeof steps_of);
    EACH(at, count) {
        u32 its_action = step[(u64)at * (width + 1) + width];
        if (!steps_of[its_action]++ && !random_below(++actions)) chosen = its_action;
    }
    u32 skipped = random_below(steps_of[chosen]);
    while (step[width] != chosen || skipped--) step += width + 1;
    complete(step, after);
    require_listed(after);
    ((u64 *)fired.words)[chosen]++;
    return true;
}

static void add_to_walk(const Value *state) {
    u64 hash = hash_words(0, state, variables);
    Bucket *bucket = find_state(state, hash);
    shared.source = bucket->entry ? bucket->entry - 1 : add_state(bucket, hash, state, 0, path.count + 1);
    push(&path, shared.source);
}

static void walk(u64 most_steps) {
    Value state[variables + 1];
    memcpy(state, starts.words + (u64)random_below(starts.count / (variables + 1)) * (variables + 1), sizeof state);
    shared.walk = random_state;
    clear_index(&numbers);
    states.count = path.count = 0;
    shared.source = ABSENT;
    for (u32 level = 1;; level++) {
        const Value *before = source_state();
        u64 hash = hash_words(0, state, variables);
        map_entry(&seen, hash, hash >> 32);
        shared.distinct = seen.index.count;
        shared.generated++;
        if (level > shared.depth) shared.depth = level - 1;
        check(before ? STEP : INITIALLY, before, state);
        shared.level = integer(level);
        check(INVARIANT, 0, state);
        if ((level <= most_steps || records_steps) && !is_within_limits(before, state, level)) return;
        add_to_walk(state);
        if (level > most_steps) return;
        shared.level = integer(level);
        begin_draws(level);
        if (!choose_step(source_state(), state)) break;
    }
    if (has_tests(DEADLOCK)) report(DEADLOCK, state);
}

/* Makes the graph of the last walk. */
static void record_walk(void) {
    /* The visits of each state are a linked list: `last` has its head, and `earlier` the links. */
    u32 *last = refill(&stack, numbers.count + path.count, 0xFF), *earlier = last + numbers.count;
    for (u32 at = 0; at + 1 < path.count; at++) {
        earlier[at] = last[path.words[at]];
        last[path.words[at]] = at;
    }
    expansions.count = targets.count = stack.count = 0;
    shared.expanded = numbers.count;
    EACH(source, numbers.count) {
        begin_steps(source);
        expansion(source)->waiting = ABSENT;
        for (u32 at = last[source]; at != ABSENT; at = earlier[at]) record_step(source, path.words[at + 1]);
    }
}
