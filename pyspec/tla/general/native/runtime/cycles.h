/* Finds the components of a product in which a fair, accepted run can stay, and a lasso through one of them. */

enum { CONTINUES = 1, LEAVES = 2, INITIAL = 4, STRANDS = 8 }; /* as in cut_runs.py */

static Array undecided; /* components: the vertices of each, and then their number */
static Array members, inner_edges, unfinished, descent;
static u32 part_count;

INLINE bool is_inner(Edge *edge, u32 part) { return !edge->is_cut && vertex(edge->target)->part == part; }

static void descend(u32 number, u32 index) {
    vertex(number)->index = vertex(number)->low = index;
    vertex(number)->cursor = vertex(number)->first;
    push(&descent, number);
    push(&unfinished, number);
}

/* The product has no stuttering steps, so only a view gives a vertex an edge to itself. */
static bool has_loop(u32 number) {
    EACH_EDGE(edge, number) if (edge->target == number && !edge->is_cut) return true;
    return false;
}

static void finish_component(u32 root) {
    bool is_single = unfinished.words[unfinished.count - 1] == root && !has_loop(root);
    u32 part = is_single ? ABSENT : ++part_count, size = 0, number;
    do {
        number = unfinished.words[--unfinished.count];
        vertex(number)->part = part;
        if (!is_single) push(&undecided, number);
        size++;
    } while (number != root);
    if (!is_single) push(&undecided, size);
}

/* Tarjan's algorithm on the `members` of a part. A finished vertex has left the part, so its edges are passed over. */
static void split_part(u32 part) {
    u32 index = 0;
    EACH(at, members.count) vertex(members.words[at])->index = 0;
    EACH(at, members.count) {
        if (!vertex(members.words[at])->index) descend(members.words[at], ++index);
        while (descent.count) {
            u32 number = descent.words[descent.count - 1];
            Vertex *top = vertex(number);
            Edge *edge = (Edge *)edges.words + top->cursor;
            spend(1);
            if (top->cursor == top->end) {
                descent.count--;
                if (top->low == top->index) finish_component(number);
            } else if (is_inner(edge, part) && !vertex(edge->target)->index) {
                descend(edge->target, ++index); /* the edge is looked at again afterwards */
            } else {
                if (is_inner(edge, part) && vertex(edge->target)->low < top->low) top->low = vertex(edge->target)->low;
                top->cursor++;
            }
        }
    }
}

/* Cuts the edges among the `members` with a request to which none of them responds. Returns whether there were any. */
static bool cut_starved(u32 part) {
    bool has_cut = false;
    inner_edges.count = 0;
    EACH(at, members.count) EACH_EDGE(edge, members.words[at])
        if (is_inner(edge, part)) push(&inner_edges, edge - edge_at(0));
    EACH(pair, acceptance.pair_count) {
        u32 *inner = inner_edges.words, *end = inner + inner_edges.count;
        while (inner < end && !has_bit(acceptance.responses[pair], edge_at(*inner)->position)) inner++;
        if (inner < end) continue;
        inner_edges.count = 0;
        for (inner = inner_edges.words; inner < end; inner++) {
            Edge *edge = edge_at(*inner);
            if (has_bit(acceptance.requests[pair], edge->position)) has_cut = edge->is_cut = true;
            else push(&inner_edges, *inner);
        }
    }
    return has_cut;
}

/* Leaves a `part` only to the vertices of accepting components. */
static void keep_accepting(void) {
    members.count = undecided.count = unfinished.count = descent.count = part_count = 0;
    EACH(number, vertex_count) push(&members, number);
    split_part(0);
    while (undecided.count) {
        members.count = undecided.words[--undecided.count];
        undecided.count -= members.count;
        memcpy(members.words, undecided.words + undecided.count, 4 * members.count);
        u32 part = vertex(members.words[0])->part;
        Value postponed = untils_of(members.words[0]);
        EACH(at, members.count) postponed = combine(OF_COMMON, postponed, untils_of(members.words[at]));
        if (postponed != empty_set) {
            EACH(at, members.count) vertex(members.words[at])->part = ABSENT;
            continue;
        }
        if (cut_starved(part)) split_part(part);
    }
}

/* Lassos. While one is built, `path` has vertices. */

/* What a cycle must take: an edge with a response, one to a vertex that does not owe an `until`, or one to a vertex. */
typedef struct {
    Bits response;
    Value until;
    u32 target;
} Duty;

static bool fulfils(Edge *edge, Duty duty) {
    if (duty.response) return has_bit(duty.response, edge->position);
    return duty.until ? !is_element(duty.until, untils_of(edge->target)) : edge->target == duty.target;
}

/* Adds the vertices after `from` on the chain of parents to `last`. */
static void add_ancestors(u32 from, u32 last) {
    for (; last != from; last = vertex(last)->parent) push(&descent, last);
    while (descent.count) push(&path, descent.words[--descent.count]);
}

/* Extends the path within its component by a shortest way that fulfils a duty, if there is one. */
static void extend_path(Duty duty) {
    u32 from = path.words[path.count - 1], part = vertex(from)->part;
    EACH(number, vertex_count) vertex(number)->parent = ABSENT;
    members.count = 0;
    push(&members, vertex(from)->parent = from);
    for (u32 at = 0; at < members.count; at++) EACH_EDGE(edge, members.words[at]) {
        if (!is_inner(edge, part)) continue;
        if (fulfils(edge, duty)) {
            add_ancestors(from, members.words[at]);
            push(&path, edge->target);
            return;
        }
        if (vertex(edge->target)->parent != ABSENT) continue;
        vertex(edge->target)->parent = members.words[at];
        push(&members, edge->target);
    }
}

static void fulfil(Duty duty, u32 loop) {
    for (u32 at = loop; at + 1 < path.count; at++)
        EACH_EDGE(edge, path.words[at]) if (edge->target == path.words[at + 1] && fulfils(edge, duty)) return;
    extend_path(duty);
}

/* Writes the states of a fair, accepted run to `path`. Returns where its loop starts, or ABSENT if there is none. */
static u32 find_lasso(void) {
    u32 entry = build_product(true);
    bool stutters = entry != ABSENT;
    if (!stutters) {
        keep_accepting();
        for (entry = 0; entry < vertex_count && vertex(entry)->part == ABSENT;) entry++;
        if (entry == vertex_count) return ABSENT;
    }
    path.count = descent.count = 0;
    add_ancestors(ABSENT, entry);
    u32 loop = path.count - 1;
    if (!stutters) {
        Object *untils = object(untils_of(entry));
        EACH(pair, acceptance.pair_count) fulfil((Duty){.response = acceptance.responses[pair]}, loop);
        EACH(at, untils->size) fulfil((Duty){.until = untils->items[at]}, loop);
        if (path.count == loop + 1 || path.words[path.count - 1] != entry) extend_path((Duty){.target = entry});
        if (path.count > loop + 2) path.count--; /* a loop of one state would stand for stuttering */
    }
    EACH(at, path.count) path.words[at] = vertex(path.words[at])->state;
    return loop;
}

/* Runs that a limit cuts off */

/* Gives the flags of each vertex to all from which it can be reached. This turns the edges into lists of sources. */
static void spread_flags_backwards(void) {
    u32 *newest = refill(&members, vertex_count, 0xFF), *link = edges.words;
    EACH(source, vertex_count) {
        if (vertex(source)->flags) push(&descent, source);
        for (u64 at = vertex(source)->first; at < vertex(source)->end; at++) {
            u32 target = link[2 * at];
            link[2 * at] = source;
            link[2 * at + 1] = newest[target];
            newest[target] = at;
        }
    }
    while (descent.count) {
        u32 target = descent.words[--descent.count];
        for (u64 at = newest[target]; at != ABSENT; at = link[2 * at + 1]) {
            Vertex *source = vertex(link[2 * at]);
            if (vertex(target)->flags & ~source->flags) push(&descent, link[2 * at]);
            source->flags |= vertex(target)->flags;
        }
    }
}

static void survey(uint8_t *flags) {
    build_product(false);
    keep_accepting();
    EACH(number, vertex_count) {
        Vertex *here = vertex(number);
        Expanded *steps = expansion(here->state);
        if (here->part != ABSENT || accepts_stuttering(here)) here->flags |= CONTINUES;
        if (steps->is_at_limit && find_transitions(here->owed, steps->first)->size > 1) here->flags |= LEAVES;
    }
    spread_flags_backwards();
    EACH(number, vertex_count) {
        Vertex *here = vertex(number);
        flags[here->state] |= here->flags | (here->flags == LEAVES ? STRANDS : 0);
        if (is_initial(here->state)) flags[here->state] |= INITIAL;
    }
}

static bool is_cut(const uint8_t *ends) {
    build_product(false);
    EACH(number, vertex_count) {
        Vertex *last = vertex(number);
        if (ends[last->state] && expansion(last->state)->is_at_limit && accepts_stuttering(last)) return true;
    }
    return false;
}
