/* The least image of a state under the permutations of a SYMMETRY, as in ../../symmetry.py. */

static Object *group; /* a sequence of functions on model values */
static Array images;  /* for a value that has been permuted, a row with its image under each permutation, or 0 */

static Value image_of(Value value, u32 permutation);

OUTLINE Value permute(Object *whole, u32 permutation) {
    u64 start = stack.count;
    spend(whole->size);
    if (whole->kind == SET) {
        EACH(at, whole->size) push(&stack, image_of(whole->items[at], permutation));
        return pop_set(start);
    }
    Value domain = image_of(whole->domain, permutation), *row = extend(&stack, whole->size);
    EACH(at, whole->size) {
        Value key = image_of(object(whole->domain)->items[at], permutation);
        u32 place = key == object(domain)->items[at] ? at : position_of(key, object(domain));
        row[place] = image_of(whole->items[at], permutation);
    }
    return pop_listed(FUNCTION, domain, start);
}

static Value image_of(Value value, u32 permutation) {
    if (is_model_value(value)) return look_up(object(group->items[permutation]), value) ?: value;
    if (!has_flag(value, HAS_MODEL_VALUE)) return value;
    Object *whole = object(value);
    require(!(whole->flags & HAS_UNLISTED));
    if (!whole->images) {
        extend(&images, group->size);
        whole->images = images.count / group->size;
    }
    Value *image = images.words + (u64)(whole->images - 1) * group->size + permutation;
    return *image ?: (*image = permute(whole, permutation));
}

/* Any order of values picks one state of an orbit, and that of their words is the fastest. A view needs TLC's. */
static void find_least_image(const Value *state, Value *least, bool in_order_of_tlc) {
    u32 count = group->size, candidates[count];
    EACH(at, count) candidates[at] = at;
    EACH(variable, variables) {
        Value value = least[variable] = state[variable];
        if (!is_model_value(value) && !has_flag(value, HAS_MODEL_VALUE)) continue;
        u32 kept = 0;
        work += count;
        EACH(at, count) {
            Value image = image_of(value, candidates[at]);
            if (!kept || (in_order_of_tlc ? compare(image, least[variable]) < 0 : image < least[variable])) {
                least[variable] = image;
                kept = 0;
            }
            if (image == least[variable]) candidates[kept++] = candidates[at];
        }
        count = kept;
    }
}
