/* Listed sets. One whose elements cannot be compared fails when it is made; Python fails when it is first used. */

#define FEW_ITEMS 16 /* up to here, going through all items is faster than anything clever */

/* Families. Most sets draw their elements from a few hundred values, such as messages. A family is a sorted list of
 * values that can all be compared. So ranks order them, and words decide membership without an error. */

#define FAMILIES 12
#define FAMILY_SIZE 2048

static struct {
    u32 size;
    Value members[FAMILY_SIZE];
} families[FAMILIES];

/* Where a value belongs in a family; ABSENT if it cannot be compared with a neighbour. */
static u32 find_rank(Value value, u32 family) {
    u32 low = 0, high = families[family].size;
    while (low < high) {
        u32 middle = (low + high) / 2;
        int order = try_compare(families[family].members[middle], value);
        if (order == INCOMPARABLE) return ABSENT;
        if (order < 0) low = middle + 1;
        else high = middle;
    }
    return low;
}

OUTLINE u32 join_family(Value value) {
    for (u32 family = 1; family < FAMILIES && !has_flag(value, HAS_UNLISTED); family++) {
        Value *members = families[family].members;
        u32 rank = families[family].size == FAMILY_SIZE ? ABSENT : find_rank(value, family);
        if (rank == ABSENT) continue;
        for (u32 at = families[family].size++; at > rank; at--) object(members[at] = members[at - 1])->rank++;
        object(members[rank] = value)->rank = rank + 1;
        return object(value)->family = family;
    }
    return object(value)->family = NO_FAMILY;
}

INLINE u32 family_of(Value value) { return is_object(value) ? object(value)->family ?: join_family(value) : NO_FAMILY; }

OUTLINE u32 find_inner_family(Object *set) {
    u32 family = set->size ? family_of(set->items[0]) : NO_FAMILY;
    for (u32 at = 1; at < set->size && family != NO_FAMILY; at++)
        if (family_of(set->items[at]) != family) family = NO_FAMILY;
    return set->inner_family = family;
}

INLINE u32 inner_family_of(Object *set) { return set->inner_family ?: find_inner_family(set); }

/* Whether a value is of the family of all elements of a set. */
INLINE bool is_related(Value item, Object *set) {
    return inner_family_of(set) != NO_FAMILY && family_of(item) == set->inner_family;
}

/* Sorts items of one family by a bit for each rank, and drops repeats. Returns how many are left; 0 for other items. */
static u32 sort_by_rank(Value *items, u32 size) {
    u64 present[FAMILY_SIZE / 64] = {0};
    u32 family = family_of(items[0]), count = 0;
    EACH(at, size) if (family == NO_FAMILY || family_of(items[at]) != family) return 0;
    EACH(at, size) present[(object(items[at])->rank - 1u) / 64] |= 1ull << (object(items[at])->rank - 1u) % 64;
    EACH(word, (families[family].size + 63) / 64)
        for (u64 bits = present[word]; bits; bits &= bits - 1)
            items[count++] = families[family].members[64 * word + __builtin_ctzll(bits)];
    return count;
}

/* Merges two sorted runs onto the stack. If each item can be compared with the next, all can with each other. */
static void push_merged(Of operation, const Value *left, u32 left_size, const Value *right, u32 right_size) {
    const Value *left_end = left + left_size, *right_end = right + right_size;
    Value *out = extend(&stack, (u64)left_size + right_size);
    while (left < left_end || right < right_end) {
        int order = left == left_end ? 1 : right == right_end ? -1 : *left == *right ? 0 : compare(*left, *right);
        if (operation == OF_UNION || order == (operation == OF_COMMON ? 0 : -1)) *out++ = order > 0 ? *right : *left;
        left += order <= 0;
        right += order >= 0;
    }
    stack.count = out - stack.words;
}

/* Sorts items and drops repeats. Returns how many are left. */
static u32 sort_items(Value *items, u32 size) {
    if (size < 2) return size;
    u32 half = size / 2, low = sort_items(items, half), high = sort_items(items + half, size - half);
    if (low == half && compare(items[half - 1], items[half]) < 0) return low + high;
    u64 start = stack.count;
    push_merged(OF_UNION, items, low, items + half, high);
    size = stack.count - start;
    stack.count = start;
    memcpy(items, stack.words + start, 4 * (u64)size);
    return size;
}

/* Like pop_listed(), for elements in any order. */
static Value pop_set(u64 start) {
    u32 size = stack.count - start;
    size = (size > 2 ? sort_by_rank(stack.words + start, size) : 0) ?: sort_items(stack.words + start, size);
    stack.count = start + size;
    return pop_listed(SET, 0, start);
}

/* Returns where the items start on the stack. */
static u64 push_all(const Value *items, u32 size) {
    memcpy(extend(&stack, size), items, 4 * (u64)size);
    return stack.count - size;
}

/* The place of the first element that is not below an item. */
static u32 bisect(Object *set, Value item) {
    u32 low = 0, high = set->size;
    while (low < high) {
        u32 middle = (low + high) / 2;
        if (compare(set->items[middle], item) < 0) low = middle + 1;
        else high = middle;
    }
    return low;
}

/* Whether a word is among the items. Four are compared at a time. */
INLINE bool has_word(Object *whole, Value item) {
    typedef int32_t Four __attribute__((vector_size(16), aligned(4)));
    Four found = {0}, places = {0, 1, 2, 3};
    int32_t size = whole->size;
    for (int32_t at = 0; at < size; at += 4, places += 4)
        found |= (*(Four *)(whole->items + at) == (int32_t)item) & (places < size);
    return found[0] | found[1] | found[2] | found[3];
}

static Value combine_anew(Of operation, Object *left, Object *right) {
    /* Most often one element is added or removed, and those below it need not be compared. */
    if (right->size == 1) family_of(right->items[0]);
    u32 below = right->size == 1 ? bisect(left, right->items[0]) : 0;
    u64 start = push_all(left->items, operation == OF_COMMON ? 0 : below);
    push_merged(operation, left->items + below, left->size - below, right->items, right->size);
    return pop_listed(SET, 0, start);
}

/* The union, intersection or difference. */
static Value combine(Of operation, Value left, Value right) {
    if (operation == OF_UNION && object(right)->size == 1 && has_word(object(left), object(right)->items[0]))
        return left;
    return CACHED(operation, left, right, combine_anew(operation, object(left), object(right)));
}

static Value list_range_anew(int64_t low, int64_t high) {
    u64 start = stack.count;
    for (; low <= high; low++) push(&stack, integer(low));
    return pop_listed(SET, 0, start);
}

static Value short_domains[256]; /* of sequences, by their lengths */

static Value list_range(int32_t low, int32_t high) {
    if (low == 1 && (u32)high < 256) return short_domains[high] ?: (short_domains[high] = list_range_anew(1, high));
    return CACHED(OF_RANGE, low, high, list_range_anew(low, high));
}

static bool search_element(Value item, Object *set) {
    require(!has_flag(item, HAS_UNLISTED));
    u32 at = bisect(set, item);
    return at < set->size && set->items[at] == item;
}

static bool is_element(Value item, Value elements) {
    Object *set = object(elements);
    if (set->size <= 8 * FEW_ITEMS) {
        if (has_word(set, item)) return true;
        if (!set->size || is_model_value(item) || are_alike(item, set->items[set->size - 1])) return false;
        if (is_related(item, set)) return false;
    }
    return CACHED(OF_MEMBER, item, elements, boolean(search_element(item, set))) == TRUE;
}

/* The place of a key in a domain, or ABSENT. A key of another kind is no error. */
static u32 position_of(Value key, Object *domain) {
    u32 low = 0, high = domain->size;
    while (high - low > FEW_ITEMS) {
        u32 middle = (low + high) / 2;
        if (try_compare(key, domain->items[middle]) < 0) high = middle;
        else low = middle;
    }
    for (; low < high; low++)
        if (domain->items[low] == key) return low;
    return ABSENT;
}
