/* The product of the state graph and an automaton, as in pyspec/check/temporal/ltl_product.py.
 *
 * A position is a place in `targets`, and a formula is given as a bit for each position. Python has the automaton. A
 * state of it is the value <<number, the `until`s that it owes>>, and its transitions on a letter are
 * <<whether it accepts that letter forever, successors ...>>. */

typedef const uint8_t *Bits;

typedef struct {
    u32 state, parent;
    Value owed;
    u32 sibling;    /* another vertex of the same state */
    u32 first, end; /* its range of `edges` */
    u32 part;       /* the component that it is in; ABSENT if it is in no accepting one */
    u32 index, low, cursor; /* of the search for components */
    u32 flags;              /* of cut_runs.py */
} Vertex;

typedef struct {
    u32 target, position : 31, is_cut : 1;
} Edge;

/* `AcceptanceFields` in library.py. */
EXPORT struct {
    Bits may_stop, *plain, *requests, *responses;
    u32 plain_count, pair_count;
    Value start;
} acceptance;

static Array vertices, edges, vertex_of_state;
static u32 vertex_count;
static Map transitions;

INLINE bool has_bit(Bits bits, u32 position) { return bits[position / 8] >> position % 8 & 1; }
INLINE Vertex *vertex(u32 number) { return (Vertex *)vertices.words + number; }
INLINE Edge *edge_at(u32 number) { return (Edge *)edges.words + number; }
INLINE Value untils_of(u32 number) { return object(vertex(number)->owed)->items[1]; }
INLINE bool is_initial(u32 state) { return stored(state)->source == ABSENT; }

#define EACH_EDGE(edge, source) \
    for (Edge *edge = edge_at(vertex(source)->first); edge < edge_at(vertex(source)->end); edge++)

/* Sets the bits of a predicate at the steps of a state. A step that is not `enabled` is not taken. */
static void evaluate_atom(u32 routine, bool is_step, Bits enabled, uint8_t *bits, u32 source) {
    Expanded *steps = expansion(source);
    if (enabled && !has_bit(enabled, steps->first)) return;
    shared.source = source;
    shared.level = integer(stored(source)->level);
    shared.queue = steps->waiting == ABSENT ? 0 : integer(steps->waiting);
    load(current, stored(source)->items);
    bool is_true = !is_step && evaluate_loaded(routine, false) == TRUE;
    for (u32 at = steps->first; at < steps->end; at++) {
        if (is_step) {
            load(following, arrival_at(at) ? object(arrival_at(at))->items : stored(targets.words[at])->items);
            is_true = evaluate_loaded(routine, true) == TRUE;
        }
        bits[at / 8] |= is_true << at % 8;
    }
}

static Object *find_transitions(Value owed, u32 position) {
    u32 letter = 0;
    EACH(bit, acceptance.plain_count) letter |= (u32)has_bit(acceptance.plain[bit], position) << bit;
    Value *known = map_entry(&transitions, owed, letter);
    if (!*known) *known = ask(TRANSITION, owed, letter);
    return object(*known);
}

static bool accepts_stuttering(Vertex *last) {
    u32 stutter = expansion(last->state)->first;
    return has_bit(acceptance.may_stop, stutter) && find_transitions(last->owed, stutter)->items[0] == TRUE;
}

static u32 find_vertex(u32 state, Value owed, u32 parent) {
    u32 *newest = vertex_of_state.words + state;
    for (u32 number = *newest; number != ABSENT; number = vertex(number)->sibling)
        if (vertex(number)->owed == owed) return number;
    *(Vertex *)extend(&vertices, sizeof(Vertex) / 4) = (Vertex){state, parent, owed, *newest};
    return *newest = vertex_count++;
}

/* Builds the product breadth first. If it `may_end`, it returns the first vertex at which a run can stutter forever. */
static u32 build_product(bool may_end) {
    vertices.count = edges.count = vertex_count = 0;
    refill(&vertex_of_state, shared.expanded, 0xFF);
    for (u32 state = 0; state < shared.expanded && is_initial(state); state++)
        find_vertex(state, acceptance.start, ABSENT);
    for (u32 number = 0; number < vertex_count; number++) {
        Vertex *source = vertex(number);
        if (may_end && accepts_stuttering(source)) return number;
        if (edges.count > UINT32_MAX) fail(EXHAUSTED);
        source->first = edges.count / 2;
        for (u32 at = expansion(source->state)->first + 1; at < expansion(source->state)->end; at++) {
            if (targets.words[at] >= shared.expanded) continue;
            Object *next = find_transitions(source->owed, at);
            spend(2 * next->size);
            for (u32 choice = 1; choice < next->size; choice++)
                *(Edge *)extend(&edges, 2) = (Edge){find_vertex(targets.words[at], next->items[choice], number), at};
        }
        source->end = edges.count / 2;
    }
    return ABSENT;
}
