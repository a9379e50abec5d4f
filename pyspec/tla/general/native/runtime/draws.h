/* TLC's random operators in a walk. They make exactly the draws of ../../draws.py. */

static u64 draw_position;

static u64 number_below(u64 position, u64 count) { return (mix(mix(position, 0), 1) >> 32) * count >> 32; }
static void begin_draws(u32 level) { draw_position = mix(mix(shared.walk, 0), level); }

static u64 draw_below(u64 count) {
    reads |= HAS_EFFECT;
    spend(1);
    return number_below(++draw_position, count);
}

static Value draw_constant(u32 number, Value closure) {
    u64 position = draw_position;
    draw_position = mix(mix(shared.seed, 1), number);
    Value value = call(closure, 0, 0);
    draw_position = position;
    return value;
}

static double measure(Value elements) {
    double size = 1;
    Value *operands = object(elements)->items;
    switch (kind_of(elements)) {
    case INTERVAL:
        return number_of(operands[1]) - number_of(operands[0]) + 1;
    case SUBSETS:
        return count_power(2, object(listed(operands[0]))->size);
    case ROWS:
        EACH(at, object(elements)->size - 1) size = count_product(size, measure(operands[at]));
        return size;
    case FUNCTIONS:
        return count_power(measure(operands[1]), object(listed(operands[0]))->size);
    default:
        return object(listed(elements))->size;
    }
}

/* A subset that has each element with the chance `wins / sides`. */
static Value toss_coins(Object *set, u32 sides, u32 wins) {
    u64 start = stack.count;
    EACH(at, set->size) if (draw_below(sides) < wins) push(&stack, set->items[at]);
    return pop_listed(SET, 0, start);
}

static Value draw_element(Value elements) {
    u64 start = stack.count;
    Object *set = object(elements);
    switch (kind_of(elements)) {
    case INTERVAL:
        return integer(number_of(set->items[0]) + draw_below(measure(elements)));
    case SUBSETS:
        return toss_coins(object(listed(set->items[0])), 2, 1);
    case ROWS:
        EACH(at, set->size - 1) push(&stack, draw_element(set->items[at]));
        return pop_listed(FUNCTION, set->items[set->size - 1], start);
    case FUNCTIONS:
        EACH(at, object(listed(set->items[0]))->size) push(&stack, draw_element(set->items[1]));
        return pop_listed(FUNCTION, set->items[0], start);
    default:
        set = object(listed(elements));
        require(set->size);
        return set->items[draw_below(set->size)];
    }
}

static Value draw_subset(int64_t size, Value elements) {
    if (size >= measure(elements)) return listed(elements);
    u64 start = stack.count;
    for (int64_t distinct = 0; distinct < size; stack.count = start + distinct) {
        EACH(at, size - distinct) push(&stack, draw_element(elements));
        distinct = sort_items(stack.words + start, size);
    }
    return pop_listed(SET, 0, start);
}

static Value draw_subsets(int64_t count, int64_t mean_size, Object *set) {
    require(0 <= mean_size && mean_size <= set->size && 0 <= count && count <= count_power(2, set->size));
    u64 start = stack.count;
    EACH(at, count) push(&stack, toss_coins(set, set->size, mean_size));
    return pop_set(start);
}

STRICT(draw_constant, draw_constant(number_of(a), b))
STRICT(draw_element, draw_element(a))
STRICT(draw_subset, draw_subset(number_of(a), b))
STRICT(draw_subsets, draw_subsets(number_of(a), number_of(b), object(listed(c))))
