/* The breadth-first search, with the order and the counts of ../../search.py. */

typedef struct {
    u32 source, level;
    Value items[]; /* the state, and then its key if it has another */
} Stored;

/* What liveness needs of an expanded state. Its steps are a range of `targets`, and the first one stutters. */
typedef struct {
    u32 first, end, waiting, is_at_limit;
} Expanded;

/* A successor that waits, so that its bucket is fetched from memory while the next ones are computed. */
typedef struct {
    u32 action, hash;
    Value items[];
} Pending;

#define MOST_PENDING 64

EXPORT Array states, expansions, targets;
EXPORT Array arrivals; /* with a view, beside `targets`: the state that a step really reaches; 0 if it is the stored one */
EXPORT Array fired; /* 64 bits for each action */
EXPORT u32 stored_words;
static Array pending;
static Index numbers; /* of the states, plus 1, by their keys */
static u32 key_start, key_size;
static bool records_steps;

INLINE Stored *stored(u32 number) { return (Stored *)(states.words + (u64)number * stored_words); }
INLINE Expanded *expansion(u32 number) { return (Expanded *)expansions.words + number; }
INLINE const Value *source_state(void) { return shared.source == ABSENT ? 0 : stored(shared.source)->items; }

/* The bucket of a key; an empty one if the key is new. */
static Bucket *find_state(const Value *key, u32 hash) {
    Bucket *bucket;
    PROBE(bucket, &numbers, hash)
        if (bucket->hash == hash && same_words(stored(bucket->entry - 1)->items + key_start, key, key_size)) break;
    return bucket;
}

static u32 add_state(Bucket *bucket, u32 hash, const Value *state, const Value *key, u32 level) {
    u32 number = numbers.count;
    require_listed(state);
    if (number == INT32_MAX) fail(EXHAUSTED);
    Stored *made = (Stored *)extend(&states, stored_words);
    *made = (Stored){shared.source, level};
    memcpy(made->items, state, 4 * variables);
    if (key_start) memcpy(made->items + key_start, key, 4 * key_size);
    fill_bucket(&numbers, bucket, hash, number + 1);
    return number;
}

static void compute_key(const Value *state, Value *key) {
    if (group->size) find_least_image(state, key, shared.view != ABSENT);
    if (shared.view == ABSENT) return;
    load(current, group->size ? key : state);
    *key = evaluate_loaded(shared.view, false);
    require(!has_flag(*key, HAS_UNLISTED));
}

/* The number of the state after a step; ABSENT if it is beyond the limits. A new one is checked. */
static u32 visit(const Value *before, const Value *state, u32 hash, u32 level) {
    Bucket *bucket = key_start ? 0 : find_state(state, hash);
    bool has_goals = has_tests(GOAL) || has_tests(STEP_GOAL);
    if (before && bucket && bucket->entry && !shared.repeats_limits && !has_goals) return bucket->entry - 1;
    u32 number = ABSENT;
    if (is_within_limits(before, state, level)) {
        Value key[variables + 1];
        if (has_goals) note_goals(before, state);
        if (key_start) {
            compute_key(state, key);
            hash = hash_words(0, key, key_size);
            bucket = find_state(key, hash);
        }
        if (bucket->entry) return bucket->entry - 1;
        number = add_state(bucket, hash, state, key, level);
        shared.distinct++;
        shared.depth = level - 1;
    }
    shared.level = integer(level);
    check(INVARIANT, 0, state);
    shared.level = integer(level - 1);
    if (shared.distinct >= shared.most_states) look();
    return number;
}

static void begin_steps(u32 source) {
    if (targets.count > INT32_MAX) fail(EXHAUSTED);
    *(Expanded *)extend(&expansions, 4) = (Expanded){targets.count, targets.count + 1};
    push(&targets, source);
    if (key_start) push(&arrivals, 0);
}

INLINE Value arrival_at(u32 position) { return key_start ? arrivals.words[position] : 0; }

/* `state` is needed only with a view. A step that changes nothing but what the view hides is not stuttering. */
static void record_step(u32 source, u32 target, const Value *state) {
    Expanded *steps = expansion(source);
    if (target == ABSENT) steps->is_at_limit = true;
    if (target == ABSENT) return;
    bool is_stored = !key_start || same_words(state, stored(target)->items, variables);
    if (is_stored && target == source) return;
    if (!is_stored) require_listed(state);
    Value arrival = is_stored ? 0 : make_sequence(state, variables);
    /* A repeat does no harm, so a state with very many steps is not searched through. */
    for (u32 at = steps->end - 1; at > steps->first && steps->end - at < MOST_PENDING; at--)
        if (targets.words[at] == target && arrival_at(at) == arrival) return;
    push(&targets, target);
    if (key_start) push(&arrivals, arrival);
    steps->end++;
}

static void visit_pending(void) {
    const Value *before = source_state();
    u32 level = before ? stored(shared.source)->level + 1 : 1, end = pending.count;
    pending.count = 0;
    for (u32 at = 0; at < end; at += variables + 2) {
        Pending *step = (Pending *)(pending.words + at);
        if (before) ((u64 *)fired.words)[step->action]++;
        else require_listed(step->items);
        shared.generated++;
        work += 8;
        u32 number = visit(before, step->items, step->hash, level);
        if (before && records_steps) record_step(shared.source, number, step->items);
        check(before ? STEP : INITIALLY, before, step->items);
    }
}

static Value take_successor(Consumer *self, Value known) {
    Pending *step = (Pending *)(pending.words + pending.count);
    complete(object(known)->items, step->items);
    pending.count += variables + 2;
    step->action = action;
    if (!key_start) {
        step->hash = hash_words(0, step->items, variables);
        __builtin_prefetch(numbers.buckets + (step->hash & numbers.mask));
    }
    if (shared.is_ordered || pending.count == MOST_PENDING * (variables + 2)) {
        visit_pending();
        if (source_state()) load(current, source_state());
    }
    return 0;
}

static void take_successors(void *unused) { take_steps(source_state(), ABSENT, take_successor); }

static void visit_successors(u32 source) {
    Value registers = shared.registers;
    shared.source = source;
    shared.level = integer(source == ABSENT ? 0 : stored(source)->level);
    Failure failure = attempt(take_successors, 0);
    u32 place = shared.place;
    visit_pending();
    if (!failure) return;
    shared.registers = registers;
    shared.place = place;
    fail(failure);
}

static void expand_next(void) {
    u32 source = shared.expanded;
    u64 generated = shared.generated;
    if (records_steps) begin_steps(source);
    visit_successors(source);
    if (records_steps) expansion(source)->waiting = shared.distinct - source - 1;
    if (generated == shared.generated && has_tests(DEADLOCK)) report(DEADLOCK, stored(source)->items);
    shared.expanded++;
}
