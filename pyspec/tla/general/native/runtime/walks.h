/* Random walks, as in ../../walks.py. The store of search.h has the states of one walk at a time. */

EXPORT Array path; /* the numbers of the states of a walk, or of a lasso */
static Array starts;
static Map seen; /* hashes of states, only to count them */
static u64 random_state;
static u64 neglected; /* one in so many actions, or 0: `WalkPlan.neglects` */

static u32 random_below(u32 count) { return number_below(random_state++, count); }

static Value take_start(Consumer *self, Value known) {
    Value *state = extend(&starts, variables + 1); /* one more, since there may be no variable */
    complete(object(known)->items, state);
    require_listed(state);
    return 0;
}

/* Checks a state of this level, and the step to it. Returns whether a walk may go there. */
static bool admit(const Value *before, const Value *state, u32 level) {
    shared.level = integer(level);
    check(INVARIANT, 0, state);
    shared.level = integer(level - 1);
    check(before ? STEP : INITIALLY, before, state);
    return is_within_limits(before, state, level);
}

static void keep_admitted_starts(void) {
    u64 end = starts.count;
    starts.count = 0;
    for (Value *state = starts.words; state < starts.words + end; state += variables + 1)
        if (admit(0, state, 1)) memmove(extend(&starts, variables + 1), state, 4 * variables);
}

/* The steps on the stack from `start` on. Each ends with its action, which is ABSENT once it has been tried. */
#define EACH_STEP(step, start) \
    for (Value *step = stack.words + (start); step < stack.words + stack.count; step += width + 1)

/* One of the actions that have an untried step, so that none is favoured by its arguments; ABSENT if none has. */
static u32 choose_action(u64 start) {
    u32 steps_of[fired.count / 2 + 1], actions[2] = {0}, chosen[2] = {ABSENT, ABSENT};
    memset(steps_of, 0, sizeof steps_of);
    EACH_STEP(step, start) {
        if (step[width] == ABSENT || steps_of[step[width]]++) continue;
        bool is_neglected = neglected && !number_below(mix(shared.walk, step[width]), neglected);
        if (!random_below(++actions[is_neglected])) chosen[is_neglected] = step[width];
    }
    return chosen[!actions[0]];
}

/* Pops the steps from `start` on, and writes a random one within the limits, if any. All of its action are checked. */
static bool choose_among(u64 start, const Value *state, Value *after, u32 level) {
    u32 admitted = 0, chosen;
    while (!admitted && (chosen = choose_action(start)) != ABSENT) EACH_STEP(step, start) {
        if (step[width] != chosen) continue;
        step[width] = ABSENT;
        load(current, state);
        complete(step, step);
        require_listed(step);
        if (admit(state, step, level + 1) && !random_below(++admitted)) memcpy(after, step, 4 * variables);
    }
    stack.count = start;
    if (admitted) ((u64 *)fired.words)[chosen]++;
    return admitted;
}

/* Writes a random successor, if there is one. The actions are evaluated together, or singly in a random order. */
static bool choose_step(const Value *state, Value *after, u32 level) {
    bool is_singly = shared.steps_of != ABSENT, has_step = false;
    u32 count = is_singly ? fired.count / 2 : 1, untried[count + 1];
    EACH(at, count) untried[at] = at;
    while (count) {
        u32 at = random_below(count), tried = untried[at];
        u64 start = stack.count;
        untried[at] = untried[--count];
        begin_draws(level);
        draw_position += (u64)tried << 32;
        take_steps(state, is_singly ? tried : ABSENT, take_step_onto_stack);
        has_step |= stack.count > start;
        if (choose_among(start, state, after, level)) return true;
    }
    if (!has_step && has_tests(DEADLOCK)) report(DEADLOCK, state);
    return false;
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
        u64 hash = hash_words(0, state, variables);
        map_entry(&seen, hash, hash >> 32);
        shared.distinct = seen.index.count;
        shared.generated++;
        if (level > shared.depth) shared.depth = level - 1;
        add_to_walk(state);
        if (level > most_steps) return;
        shared.level = integer(level);
        if (!choose_step(source_state(), state, level)) return;
    }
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
        for (u32 at = last[source]; at != ABSENT; at = earlier[at]) record_step(source, path.words[at + 1], 0);
    }
}
