/* The characters of strings and model values, and values as text, as `text` in pyspec/tla/values.py writes them.
 *
 * The texts are those of Python's WORDS, with the same numbers. machine.py copies the new ones in both directions. */

EXPORT Array characters; /* the code points of all texts, and then those of the one that is being written */
EXPORT Array text_ends;
static Index texts; /* their numbers, plus 1 */

static u32 text_start(u32 number) { return number ? text_ends.words[number - 1] : 0; }
static u32 text_length(u32 number) { return text_ends.words[number] - text_start(number); }
static void begin_text(void) { characters.count = text_start(text_ends.count); }

/* The string with the characters since begin_text(). */
static Value end_text(void) {
    u32 start = text_start(text_ends.count), length = characters.count - start, *written = characters.words + start;
    u32 hash = hash_words(0, written, length);
    Bucket *bucket;
    if (characters.count > INT32_MAX || text_ends.count >> 27) fail(EXHAUSTED);
    work += 10 + length;
    PROBE(bucket, &texts, hash) {
        u32 number = bucket->entry - 1;
        if (bucket->hash != hash || text_length(number) != length) continue;
        if (same_words(characters.words + text_start(number), written, length)) return make_word(STRING, number);
    }
    push(&text_ends, characters.count);
    fill_bucket(&texts, bucket, hash, text_ends.count);
    return make_word(STRING, text_ends.count - 1);
}

static void write_ascii(const char *text) {
    while (*text) push(&characters, *text++);
}

static void write_word(Value word) {
    u32 length = text_length(word >> 4), *out = extend(&characters, length);
    memcpy(out, characters.words + text_start(word >> 4), 4 * (u64)length);
}

static void write_number(int64_t number) {
    if (number < 0) write_ascii("-");
    if (llabs(number) > 9) write_number(llabs(number) / 10);
    push(&characters, '0' + llabs(number) % 10);
}

enum { HAS_LETTER = 1, HAS_SYMBOL = 2, MAY_NEED_ESCAPE = 4 };

static u32 classify_characters(Value string) {
    u32 classes = 0;
    EACH(at, text_length(string >> 4)) {
        u32 character = characters.words[text_start(string >> 4) + at];
        if (character < ' ' || character > '~' || character == '"' || character == '\\') classes |= MAY_NEED_ESCAPE;
        else if ((character | 32) >= 'a' && (character | 32) <= 'z') classes |= HAS_LETTER;
        else if ((character < '0' || character > '9') && character != '_') classes |= HAS_SYMBOL;
    }
    return classes;
}

static bool write_value(Value value);

static bool write_items(Object *whole, const char *opening, const char *closing) {
    write_ascii(opening);
    EACH(at, whole->size) {
        if (at) write_ascii(", ");
        if (!write_value(whole->items[at])) return false;
    }
    write_ascii(closing);
    return true;
}

static bool write_function(Object *function) {
    Value *keys = object(function->domain)->items;
    bool is_record = true;
    EACH(at, function->size) is_record &= kind_of(keys[at]) == STRING && classify_characters(keys[at]) == HAS_LETTER;
    write_ascii(is_record ? "[" : "(");
    EACH(at, function->size) {
        if (at) write_ascii(is_record ? ", " : " @@ ");
        if (is_record) write_word(keys[at]);
        else if (!write_value(keys[at])) return false;
        write_ascii(is_record ? " |-> " : " :> ");
        if (!write_value(function->items[at])) return false;
    }
    write_ascii(is_record ? "]" : ")");
    return true;
}

/* Returns false for what is left to Python: escapes, and what is not listed. */
static bool write_value(Value value) {
    switch (kind_of(value)) {
    case BOOLEAN:
        write_ascii(value == TRUE ? "TRUE" : "FALSE");
        return true;
    case INTEGER:
        write_number(number_of(value));
        return true;
    case MODEL_VALUE:
        write_word(value);
        return true;
    case STRING:
        write_ascii("\"");
        write_word(value);
        write_ascii("\"");
        return !(classify_characters(value) & MAY_NEED_ESCAPE);
    case SET:
        return write_items(object(value), "{", "}");
    case FUNCTION:
        return has_flag(value, IS_SEQUENCE) ? write_items(object(value), "<<", ">>") : write_function(object(value));
    default:
        return false;
    }
}

/* 0 if Python must write it. */
static Value to_string(Value value) {
    begin_text();
    return write_value(value) ? end_text() : 0;
}

static Value join_strings(Value first, Value second) {
    require(kind_of(second) == STRING);
    begin_text();
    write_word(first);
    write_word(second);
    return end_text();
}
