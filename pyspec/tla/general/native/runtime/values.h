/* Values, and TLC's order and equality on them, as in ../../values.py.
 *
 * A value is one word. Its low bits say what it is: 1 for a 31-bit integer; 10 for a Boolean, string or model value,
 * with two more bits for which, and its place in TLC's order above them; 00 for an object in the heap.
 *
 * The heap has four parts. Scratch is a stack of what an evaluation needs for a while, such as cells and partial
 * states. Then come the steps that memo.h records, and the described sets that lazy.h keeps. The rest has the listed
 * values. Each of these exists once, so two of them are equal exactly if their words are. */

typedef enum {
    BOOLEAN, STRING, MODEL_VALUE, MARKER, INTEGER, SET, FUNCTION,
    STATE, ROW, CELL, CLOSURE, LAZY_FUNCTION,
    NATURALS, INTEGERS, STRINGS, INTERVAL, SUBSETS, SEQUENCES, ROWS, FUNCTIONS, UNION, FILTERED, COMMON, DIFFERENCE
} Kind;

enum { FALSE = 2, TRUE = 18, KEPT = 14 /* in a step: the variable has its value in the current state */ };

enum {
    IS_SEQUENCE = 1, /* the set 1..n, or a function on it */
    HAS_MODEL_VALUE = 2,
    HAS_UNLISTED = 4, /* so it cannot be compared or stored */
    IS_PERMANENT = 8, /* in scratch, and never released */
    WAS_USED = 16     /* a described set was enumerated to its end */
};

typedef struct {
    uint8_t kind, flags;
    uint16_t depth;
    u32 size;
    union {
        Value domain; /* of a function */
        int32_t number; /* an integer that needs 32 bits */
        u32 routine;    /* of a cell or closure */
        u32 action;     /* of a recorded step */
        u32 serial;     /* of a lazy function */
        float most;     /* of a described set: at least the number of its elements */
    };
    union {
        u32 images;   /* of a listed value: see symmetry.h */
        Value result; /* of a cell, or the listed form of something lazy; 0 until it is needed */
    };
    Value within;                 /* the described set that it was last found in: most often its type */
    uint16_t rank;                /* its place in its family: see sets.h */
    uint8_t family, inner_family; /* 0 until it is asked for; the second is that of all elements of a set */
    Value items[]; /* those of a set in TLC's order, and those of a function in the order of its domain */
} Object;

#define HEAP_BYTES (1ull << 33)
#define FIRST_RECORD (1u << 28)
#define FIRST_DESCRIBED (FIRST_RECORD + (1u << 25))
#define FIRST_LISTED (FIRST_DESCRIBED + (1u << 25))
#define NO_FAMILY 255
#define MOST_NESTING 1000 /* Python could not show a deeper value */

static char *heap;
static Value listed_end, empty_set, no_state;
static Index listed_values;
static Array stack; /* the items of values that are being built */

INLINE Object *object(Value value) { return (Object *)(heap + 2 * (u64)value); }
INLINE u64 extent(u64 items) { return (items + 7) / 2 * 4; }
INLINE bool is_object(Value value) { return !(value & 3); }
INLINE bool is_scratch(Value value) { return is_object(value) && value < FIRST_LISTED; }
INLINE bool is_a(Value value, Kind kind) { return is_object(value) && object(value)->kind == kind; }
INLINE Kind kind_of(Value value) { return value & 1 ? INTEGER : value & 2 ? value >> 2 & 3 : object(value)->kind; }
INLINE bool is_model_value(Value value) { return (value & 15) == (MODEL_VALUE << 2 | 2); }
INLINE bool has_flag(Value value, int flag) { return is_object(value) && object(value)->flags & flag; }
INLINE bool is_temporary(Value value) { return is_scratch(value) && !(object(value)->flags & IS_PERMANENT); }
INLINE Value make_word(Kind kind, u32 number) { return number << 4 | kind << 2 | 2; }
INLINE Value boolean(bool truth) { return truth ? TRUE : FALSE; }

/* Scratch. A loop releases what an iteration has made, unless an older object has come to refer to it. */

static struct {
    Value top;
    Value floor;        /* the end of what is permanent */
    Value held, holder; /* the end of what older objects refer to, and the oldest of these */
} scratch;

INLINE Value allocate(Kind kind, u32 size) {
    Value made = scratch.top;
    require(made + extent(size) < FIRST_RECORD);
    scratch.top += extent(size);
    *object(made) = (Object){.kind = kind, .flags = HAS_UNLISTED, .size = size};
    return made;
}

static Value allocate_with(Kind kind, const Value *items, u32 size) {
    Value made = allocate(kind, size);
    memcpy(object(made)->items, items, 4 * (u64)size);
    return made;
}

/* Keeps all of scratch for as long as `holder` lives. */
static void hold(Value holder) {
    scratch.held = scratch.top;
    if (holder < scratch.holder) scratch.holder = holder;
}

OUTLINE void release_unless_held(Value mark) {
    if (scratch.holder >= mark) {
        scratch.holder = ABSENT;
        scratch.held = scratch.floor;
    }
    scratch.top = mark > scratch.held ? mark : scratch.held;
}

INLINE void release(Value mark) {
    if (RARELY(scratch.held > mark)) release_unless_held(mark);
    else scratch.top = mark;
}

/* Fails for something that depends on a state, whose object is used again for other states. */
OUTLINE void make_permanent(Value value) {
    if (!value || !is_temporary(value)) return;
    Object *kept = object(value);
    require(kept->kind != STATE);
    EACH(at, kept->size) make_permanent(kept->items[at]);
    make_permanent(kept->result);
    kept->flags |= IS_PERMANENT;
    scratch.floor = scratch.held = scratch.top;
}

/* A value that may be kept anywhere. Only one that cannot be listed is ever in scratch here. */
INLINE Value lasting(Value value) {
    if (RARELY(is_scratch(value))) make_permanent(value);
    return value;
}

/* Listed values */

static void inherit(Object *whole, Value part) {
    if (is_model_value(part)) whole->flags |= HAS_MODEL_VALUE;
    if (!is_object(part)) return;
    Object *inner = object(lasting(part));
    whole->flags |= inner->flags & (HAS_MODEL_VALUE | HAS_UNLISTED);
    if (inner->depth >= whole->depth) whole->depth = inner->depth + 1;
}

OUTLINE Value add_listed(Kind kind, Value domain, const Value *items, u32 size) {
    Value value = listed_end;
    if (value + extent(size) > UINT32_MAX) fail(EXHAUSTED);
    Object *made = object(value);
    *made = (Object){.kind = kind, .size = size, .domain = domain};
    bool counts_up = kind == SET;
    EACH(at, size) {
        inherit(made, made->items[at] = items[at]);
        counts_up &= items[at] == 2 * at + 3;
    }
    if (kind == FUNCTION) inherit(made, domain);
    if (counts_up || (kind == FUNCTION && has_flag(domain, IS_SEQUENCE))) made->flags |= IS_SEQUENCE;
    require(made->depth < MOST_NESTING && !(kind == SET && made->flags & HAS_UNLISTED));
    listed_end += extent(size);
    work += 20;
    return value;
}

INLINE u32 hash_listed(Value domain, const Value *items, u32 size) { return hash_words(domain, items, size); }

/* The one value with these parts. */
static Value intern(Kind kind, Value domain, const Value *items, u32 size) {
    u32 hash = hash_listed(domain, items, size);
    Bucket *bucket;
    work += 4 + size / 2;
    PROBE(bucket, &listed_values, hash) {
        if (bucket->hash != hash) continue;
        Object *old = object(bucket->entry);
        if (old->kind == kind && old->size == size && old->domain == domain && same_words(old->items, items, size))
            return bucket->entry;
    }
    Value made = add_listed(kind, domain, items, size);
    fill_bucket(&listed_values, bucket, hash, made);
    return made;
}

/* Takes the items from `start` on off the stack, and returns the value that they make. */
static Value pop_listed(Kind kind, Value domain, u64 start) {
    u32 size = stack.count - start;
    stack.count = start;
    return intern(kind, domain, stack.words + start, size);
}

OUTLINE Value large_integer(int64_t number) {
    require(number == (int32_t)number);
    return intern(INTEGER, number, 0, 0);
}

INLINE Value integer(int64_t number) {
    return RARELY((u64)(number + (1 << 30)) >> 31) ? large_integer(number) : (u32)number << 1 | 1;
}

OUTLINE int64_t large_number_of(Value value) {
    require(is_a(value, INTEGER));
    return object(value)->number;
}

INLINE int64_t number_of(Value value) { return RARELY(!(value & 1)) ? large_number_of(value) : (int32_t)value >> 1; }

/* Order and equality */

enum { INCOMPARABLE = 2 };

/* -1, 0, 1 or INCOMPARABLE. The first parts that differ decide, so no recursion is needed. */
static int try_compare(Value left, Value right) {
    if (left == right) return 0;
    for (;; work++) {
        if (left & right & 1) return (int32_t)left < (int32_t)right ? -1 : 1;
        Kind kind = kind_of(left), other = kind_of(right);
        if (kind != other) return kind == MODEL_VALUE ? -1 : other == MODEL_VALUE ? 1 : INCOMPARABLE;
        if (kind < INTEGER) return left < right ? -1 : 1;
        if (kind == INTEGER) return number_of(left) < number_of(right) ? -1 : 1;
        Object *first = object(left), *second = object(right);
        if (first->rank && first->family == second->family) return first->rank < second->rank ? -1 : 1;
        if ((first->flags | second->flags) & HAS_UNLISTED) return INCOMPARABLE;
        if (first->size != second->size) return first->size < second->size ? -1 : 1;
        left = first->domain;
        right = second->domain;
        for (u32 at = 0; left == right; at++) {
            left = first->items[at];
            right = second->items[at];
        }
    }
}

OUTLINE int compare(Value left, Value right) {
    int order = try_compare(left, right);
    require(order != INCOMPARABLE);
    return order;
}

/* Whether two values are plainly of one kind without parts. */
INLINE bool are_alike(Value left, Value right) { return left & right & 1 || (left & 2 && !((left ^ right) & 15)); }

INLINE bool equal(Value left, Value right) {
    if (left != right && !are_alike(left, right) && !is_model_value(right)) compare(left, right); /* it may fail */
    return left == right;
}

/* Recent results of operations on lasting values. A newer one may take the place of an older one. */

typedef enum { OF_UNION = 1, OF_COMMON, OF_DIFFERENCE, OF_MEMBER, OF_SUBSET, OF_RANGE, OF_APPLY, OF_MERGE } Of;

typedef struct {
    u32 operation, left, right;
    Value result;
} Recent;

#define RECENT_BITS 14
static Recent recent[1 << RECENT_BITS];

INLINE Recent *recent_slot(Of operation, u32 left, u32 right) {
    return recent + ((((u64)left << 32 | right) * 0x9E3779B97F4A7C15 >> (64 - RECENT_BITS)) ^ operation);
}

static Value recall(Of operation, u32 left, u32 right) {
    Recent *slot = recent_slot(operation, left, right);
    work += 2;
    return slot->operation == operation && slot->left == left && slot->right == right ? slot->result : 0;
}

static Value note(Of operation, u32 left, u32 right, Value result) {
    *recent_slot(operation, left, right) = (Recent){operation, left, right, result};
    return result;
}

#define CACHED(operation, left, right, result) (recall(operation, left, right) ?: note(operation, left, right, result))
