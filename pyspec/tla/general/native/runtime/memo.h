/* Remembers the values of expressions and the steps of actions. Most of them read few variables, and these have far
 * fewer combinations of values than the model has states.
 *
 * A site is a node whose first part is remembered, and whose other parts are the locals that this uses. A key has
 * these locals, a set of variables, and their values. An entry is made only under a set that has every variable which
 * the evaluation read, and keys are compared in full. So a hit is right, whichever set the lookup has guessed.
 *
 * A cell that has its value counts as that value. Any other counts as its routine and what it captures, and what it
 * reads is seen when it is forced. A site that costs more than it saves goes to sleep for a while. */

#define OF_CURRENT ((1u << BITS_OF_STATE) - 1) /* in `reads` */
#define MOST_KEY_WORDS 62
#define GUESSES 256             /* sets of variables for each site */
#define MOST_ENTRIES (1 << 16)  /* of a site: a larger table is no faster than most evaluations */
#define MOST_MEMO_BYTES (256 << 20)
#define TRIAL_LOOKUPS 2048 /* between two decisions whether to sleep */
#define LONGEST_NAP 64     /* in such trials */

struct Site {
    u32 asleep; /* for so many more evaluations */
    u32 lookups, misses, nap;
    u32 *entries; /* each has a result, the length of its key, and the key */
    u32 entry_words, size, added;
    u64 always, ever;            /* the variables that all evaluations have read, and that any has */
    u64 lookup_work, missed_work; /* in this trial */
    u64 mean_work;                /* of an evaluation */
    u64 guesses[GUESSES]; /* by the locals and the values of `always`, such as a process and `pc` */
};

typedef struct {
    u32 length, words[MOST_KEY_WORDS];
    u32 locals;       /* the words before the variables */
    Value other;      /* the state among the locals besides the current one; ABSENT if there are several */
    u64 *guess, outer_reads, work_before;
} Key;

static Array sites, tables;
static Value records_end;

static Site *open_site(void) {
    Site *site = (Site *)extend(&sites, sizeof(Site) / 4);
    site->always = ~0ull;
    return site;
}

/* Must not be called while recorded steps are in use. */
static void forget_results(void) {
    for (Site *site = (Site *)sites.words; (u32 *)site < sites.words + sites.count; site++)
        site->size = site->entry_words = 0;
    tables.count = 0;
    records_end = FIRST_RECORD;
}

/* Keys. Each function returns false if there can be none. */

INLINE bool add_word(Key *key, u32 word) {
    if (RARELY(key->length == MOST_KEY_WORDS)) return false;
    key->words[key->length++] = word;
    return true;
}

static bool add_local(Key *key, Value value) {
    if (value <= current || !is_temporary(value)) return add_word(key, value);
    Object *local = object(value);
    if (local->kind == STATE) {
        key->other = key->other == no_state || key->other == value ? value : ABSENT;
        return add_word(key, 0);
    }
    if (local->kind != CELL) return false;
    if (local->result) {
        Value result = local->result;
        /* Once a function is listed, nothing tells it from its list. */
        if (is_a(result, LAZY_FUNCTION) && object(result)->result && is_a(object(result)->items[0], SET))
            result = object(result)->result;
        return add_local(key, result);
    }
    if (!add_word(key, make_word(MARKER, local->routine))) return false;
    EACH(at, local->size) if (!add_local(key, local->items[at])) return false;
    return true;
}

INLINE u32 *copy_variables(u32 *out, Value state, u32 set) {
    for (; set; set &= set - 1)
        for (u32 variable = __builtin_ctz(set); variable < width; variable += BITS_OF_STATE)
            *out++ = object(state)->items[variable];
    return out;
}

INLINE bool add_variables(Key *key, u64 set) {
    u32 now = set & OF_CURRENT, other = set >> BITS_OF_STATE, *out = key->words + key->locals;
    if (key->locals + 2 + __builtin_popcountll(set) * (width / BITS_OF_STATE + 1) > MOST_KEY_WORDS) return false;
    out = copy_variables(out, current, now);
    if (other) {
        if (key->other == ABSENT) return false;
        out = copy_variables(out, key->other, other);
        *out++ = other;
    }
    *out++ = now << 1 | (other != 0);
    key->length = out - key->words;
    return true;
}

/* Tables. A new entry takes the place of whichever is there. */

INLINE u32 *entry_for(Site *site, const u32 *words, u32 length) {
    return site->entries + (hash_words(0, words, length) & (site->size - 1)) * site->entry_words;
}

static void resize_site(Site *site, u32 size, u32 entry_words) {
    u32 *old = site->entries, old_size = site->size, old_words = site->entry_words;
    if (4 * tables.count > MOST_MEMO_BYTES) return;
    site->entries = memset(extend(&tables, size * entry_words), 0, 4 * size * entry_words);
    site->size = size;
    site->entry_words = entry_words;
    EACH(at, old_size) {
        u32 *entry = old + at * old_words;
        if (entry[0]) memcpy(entry_for(site, entry + 2, entry[1]), entry, 4 * old_words);
    }
}

static void add_entry(Site *site, Key *key, Value result) {
    if (key->length + 2 > site->entry_words) resize_site(site, site->size ?: 64, key->length + 2);
    if (key->length + 2 > site->entry_words) return;
    if (++site->added > site->size / 2 && site->size < MOST_ENTRIES) {
        resize_site(site, 4 * site->size, site->entry_words);
        site->added = 0;
    }
    u32 *entry = entry_for(site, key->words, key->length);
    entry[0] = result;
    entry[1] = key->length;
    memcpy(entry + 2, key->words, 4 * key->length);
}

OUTLINE void end_trial(Site *site) {
    u64 hits = site->lookups - site->misses, evaluation = site->mean_work;
    if (site->misses) evaluation = site->mean_work = site->missed_work / site->misses;
    /* A table needs time to fill, so a loss of a sixteenth is accepted. */
    bool pays = hits * evaluation + site->missed_work / 16 >= site->lookup_work;
    if (pays) site->nap = 0;
    else if (site->nap < LONGEST_NAP) site->nap = 2 * site->nap + 1;
    site->asleep = site->nap * TRIAL_LOOKUPS;
    site->lookups = site->misses = site->lookup_work = site->missed_work = 0;
}

/* The remembered result. If it is 0, the caller evaluates the node and calls end_miss(). */
static Value find_result(Node *node, Value *frame, Key *key) {
    Site *site = node->site;
    if (site->lookups == TRIAL_LOOKUPS) end_trial(site);
    site->lookups++;
    key->length = 0;
    key->other = no_state;
    key->guess = &site->ever;
    for (u32 at = 1; at < node->count; at++) {
        Value local = frame[node->parts[at]->number];
        if (!(is_scratch(local) && local > current ? add_local(key, local) : add_word(key, local))) key->guess = 0;
    }
    key->locals = key->length;
    if (key->guess && site->ever & ~site->always && add_variables(key, site->always))
        key->guess = site->guesses + hash_words(0, key->words, key->length) % GUESSES;
    bool has_key = key->guess && site->size && add_variables(key, *key->guess);
    u32 cost = 6 + key->length + (site->size > 1024 ? 10 : 0);
    site->lookup_work += cost;
    work += cost;
    if (has_key) {
        u32 *entry = entry_for(site, key->words, key->length);
        if (entry[1] == key->length && same_words(entry + 2, key->words, key->length)) {
            reads |= *key->guess;
            return entry[0];
        }
    }
    site->misses++;
    site->lookup_work += 2 * cost; /* the entry was seldom in a cache, and will be written */
    key->outer_reads = reads;
    key->work_before = work;
    reads = 0;
    return 0;
}

/* Returns whether the result may be remembered, under the key as it is then. */
static bool end_miss(Site *site, Key *key) {
    u64 read = reads;
    if (key->guess && key->other == no_state) read &= OF_CURRENT | HAS_EFFECT; /* it has made the others itself */
    reads = key->outer_reads | read;
    site->missed_work += work - key->work_before;
    if (!key->guess || read & (READS_WHOLE | HAS_EFFECT)) return false;
    site->always &= read;
    site->ever |= read;
    return add_variables(key, *key->guess |= read);
}

INLINE bool is_asleep(Node *node) {
    if (RARELY(!node->site)) node->site = open_site();
    return node->site->asleep && node->site->asleep--;
}

OUTLINE Value remember_value(Node *node, Value *frame) {
    Key key;
    Value result = find_result(node, frame, &key);
    if (result) return result;
    result = PART(0);
    if (end_miss(node->site, &key) && !is_temporary(result)) add_entry(node->site, &key, result);
    return result;
}

OPERATION(remember) { return is_asleep(node) ? PART(0) : remember_value(node, frame); }

/* Steps. A record is an object whose `size` counts the states that follow it; FALSE stands for one without any. */

static void push_steps(void *site) {
    Consumer *at = site;
    CONSUME(evaluate(at->node->parts[0], at->frame), .take = take_step_onto_stack);
}

/* Makes the record of the steps on the stack, in scratch unless it is to be remembered under a `key`. */
static Value pop_record(u64 start, Site *site, Key *key) {
    u32 count = (stack.count - start) / (width + 1);
    u64 size = extent(0) + count * extent(width);
    Value record = FALSE;
    if (count && key && records_end + size < FIRST_DESCRIBED) {
        record = records_end;
        records_end += size;
    } else if (count) {
        require(size < FIRST_RECORD);
        record = allocate(ROW, size / 2);
        key = 0;
    }
    if (count) object(record)->size = count;
    EACH(at, count) {
        Value *items = stack.words + start + (u64)at * (width + 1);
        Object *step = object(record + extent(0) + at * extent(width));
        *step = (Object){.kind = STATE, .size = width, .action = items[width]};
        memcpy(step->items, items, 4 * width);
    }
    stack.count = start;
    if (key) add_entry(site, key, record);
    work += 4 * count;
    site->lookup_work += 4 * count;
    return record;
}

OUTLINE Value remember_steps(Node *node, Value *frame) {
    Key key;
    Value record = find_result(node, frame, &key);
    if (!record) {
        u64 start = stack.count, position = draw_position;
        if (attempt(push_steps, &(Consumer){.node = node, .frame = frame})) {
            wants_all_steps = false; /* the steps before the failure come first, and may violate something */
            draw_position = position;
            return PART(0);
        }
        record = pop_record(start, node->site, end_miss(node->site, &key) ? &key : 0);
    }
    if (record == FALSE) return 0;
    EACH(at, object(record)->size) {
        Value step = record + extent(0) + at * extent(width);
        action = object(step)->action;
        YIELD_FROM(yield(step));
    }
    return 0;
}

OPERATION(remember_steps) { return !wants_all_steps || is_asleep(node) ? PART(0) : remember_steps(node, frame); }
