/* The product of the state graph with the automaton of a temporal formula: see pyspec/check/temporal/ltl_product.py.
 *
 * The product is itself a graph for cycles.c, which handles the fairness of actions; product_accepts adds the automaton's
 * and the formula's conditions. A position is an edge of the state graph, or `edges + s` for the stuttering step of state s.
 * Python evaluates plain formulas at all positions, as rows of bits, and supplies the automaton's transitions on demand. */
#include "../graph.h"

#define MOST_SUCCESSORS 1024
enum { ROW_STATE, ROW_STEP, ROW_ENABLED, ROW_SECOND };
enum { CONTINUES = 1, LEAVES = 2, INITIAL = 4, STRANDS = 8 }; /* as in pyspec/check/temporal/cut_runs.py */

/* Writes the successors of an automaton state on a letter. Returns twice their number, plus 1 if the state accepts the letter
 * repeated forever; or -1. */
typedef int (*Transitions)(U owed, U letter, U *out);
typedef const uint8_t *Row;
typedef struct { U owed, letter, at; int used, count, stops; } Transition;
typedef struct { U owed; N state, parent, sibling; } Node; /* sibling: the previous node with this state, + 1 */
typedef struct {
    Transitions transitions;
    U untils;
    Row may_stop, *plain, *request, *response;
    int plains, pairs;
    int whole; /* build all of the product, even if a run may stop in it */
    const uint8_t *ends; /* if set, a run stops exactly in these states, one byte each, where it has a step beyond the limit */
} Automaton;

typedef struct {
    Live graph; /* the payload of an edge is its position */
    const Live *base;
    Automaton a;
    Node *node;
    N *latest; /* by state: its last node, + 1 */
    U node_room;
    Transition *move;
    U moves, move_room, *successor, successors;
    N position, stopped;
} Product;

FN int row_at(Row row, U at) { return row[at >> 3] >> (at & 7) & 1; }
FN void row_set(uint8_t *row, U at, int bit) { row[at >> 3] |= (uint8_t)(bit << (at & 7)); }

/* Sets the bits of the positions at which an atom is true. */
API void liveness_row(const Live *l, int kind, U atom, uint8_t *row) {
    for (N s = 0; s < l->n; s++) {
        int here = (kind == ROW_STATE || kind == ROW_SECOND) && live_holds(l, kind == ROW_SECOND, atom, s);
        for (U e = l->edge[s]; (kind == ROW_STEP || kind == ROW_ENABLED) && e < l->edge[s + 1]; e++) {
            int bit = row_at(l->payload + e * l->stride, atom);
            if (kind == ROW_STEP) row_set(row, e, bit);
            else here |= bit;
        }
        if (!here) continue;
        for (U e = l->edge[s]; e < l->edge[s + 1]; e++) row_set(row, e, 1);
        row_set(row, l->edges + s, 1);
    }
}

FN U edge_action(const Live *l, U e) {
    uint16_t action;
    memcpy(&action, l->payload + (e + 1) * l->stride - sizeof action, sizeof action);
    return action;
}

/* Sets alike[a * actions + b] if the actions a and b make the same step somewhere, and a is `watched`. */
API void liveness_alike(const Live *l, const uint8_t *watched, U actions, uint8_t *alike) {
    for (N s = 0; l->stride && s < l->n; s++)
        for (U e = l->edge[s]; e < l->edge[s + 1]; e++) {
            U a = edge_action(l, e);
            if (!watched[a] || l->target[e] == BLOCKED) continue;
            for (U f = l->edge[s]; f < l->edge[s + 1]; f++)
                if (l->target[f] == l->target[e]) alike[a * actions + edge_action(l, f)] = 1;
        }
}

/* --------------------------------------------------------------------------------------------------- building */

static Transition *move_slot(Transition *table, U room, U owed, U letter) {
    U i = mix(stir(mix(owed), letter)) & (room - 1);
    while (table[i].used && (table[i].owed != owed || table[i].letter != letter)) i = (i + 1) & (room - 1);
    return &table[i];
}

/* Asks Python for a move that is not in the table. Returns 0 or a fault. */
static int product_learn(Product *p, U owed, U letter) {
    U out[MOST_SUCCESSORS];
    int answer = p->a.transitions(owed, letter, out), count = answer / 2;
    if (answer < 0) return L_ERROR;
    U *more = realloc(p->successor, (p->successors + (U)count + 1) * sizeof(U));
    if (!more) return L_MEMORY;
    p->successor = more;
    memcpy(more + p->successors, out, (size_t)count * sizeof(U));
    *move_slot(p->move, p->move_room, owed, letter) = (Transition){owed, letter, p->successors, 1, count, answer & 1};
    p->successors += (U)count;
    if (++p->moves * 2 < p->move_room) return 0;
    Transition *larger = calloc(p->move_room * 2, sizeof(Transition));
    if (!larger) return L_MEMORY;
    for (Transition *m = p->move; m < p->move + p->move_room; m++)
        if (m->used) *move_slot(larger, p->move_room * 2, m->owed, m->letter) = *m;
    free(p->move);
    p->move = larger;
    p->move_room *= 2;
    return 0;
}

/* The move of the automaton at a position; one without successors after a fault. */
static Transition product_move(Product *p, U owed, U position) {
    U letter = 0;
    for (int i = 0; owed && i < p->a.plains; i++) letter |= (U)row_at(p->a.plain[i], position) << i;
    Transition *m = move_slot(p->move, p->move_room, owed, letter);
    if (m->used) return *m;
    if (p->graph.fault || (p->graph.fault = product_learn(p, owed, letter))) return (Transition){0};
    return *move_slot(p->move, p->move_room, owed, letter);
}

/* The number of a node, which is added if it is new; BLOCKED after a fault. */
static N product_node(Product *p, N state, U owed, N parent) {
    Live *l = &p->graph;
    for (N i = p->latest[state]; i; i = p->node[i - 1].sibling)
        if (p->node[i - 1].owed == owed) return i - 1;
    if (l->n == p->node_room) {
        U room = p->node_room * 2 + 1024;
        Node *node = room < BLOCKED ? realloc(p->node, room * sizeof(Node)) : NULL;
        if (node) p->node = node;
        U *edge = node ? realloc(l->edge, (room + 1) * sizeof(U)) : NULL;
        if (!edge) { l->fault = L_MEMORY; return BLOCKED; }
        l->edge = edge;
        p->node_room = room;
    }
    p->node[l->n] = (Node){owed, state, parent, p->latest[state]};
    p->latest[state] = ++l->n;
    return l->n - 1;
}

static int at_limit(const Live *l, N s) {
    for (U e = l->edge[s]; e < l->edge[s + 1]; e++)
        if (l->target[e] == BLOCKED) return 1;
    return 0;
}

static int at_rest(const Live *l, N s) {
    for (U e = l->edge[s]; e < l->edge[s + 1]; e++)
        if (l->label[e] != UNFAIR && l->strong[l->label[e]] != BREAKS) return 0;
    return 1;
}

/* Whether an accepted run may stutter forever in a node. */
static int product_may_stop(Product *p, Node node) {
    const Live *base = p->base;
    if (p->a.ends ? !p->a.ends[node.state] || !at_limit(base, node.state) : !at_rest(base, node.state)) return 0;
    U stutter = base->edges + node.state;
    return row_at(p->a.may_stop, stutter) && product_move(p, node.owed, stutter).stops;
}

/* Adds the edges of a node, and notes if a run may stutter in it forever. */
static void product_expand(Product *p, N i) {
    const Live *base = p->base;
    Live *l = &p->graph;
    Node from = p->node[i];
    l->edge[i] = l->edges;
    for (U e = base->edge[from.state]; e < base->edge[from.state + 1]; e++) {
        uint16_t label = base->label[e];
        int fair = label != UNFAIR && base->strong[label] != BREAKS;
        Transition m = base->target[e] == BLOCKED ? (Transition){0} : product_move(p, from.owed, e);
        p->position = (N)e;
        for (int k = 0; k < m.count; k++) live_add(l, product_node(p, base->target[e], p->successor[m.at + (U)k], i), label);
        if (fair && !m.count) live_add(l, BLOCKED, label); /* enabled, although the automaton does not allow it */
    }
    l->edge[i + 1] = l->edges;
    if (!p->a.whole && product_may_stop(p, from)) p->stopped = i;
}

/* ------------------------------------------------------------------------------------------------- acceptance */

FN int product_inner(const Live *l, N s, U e) { return l->target[e] != BLOCKED && l->part[l->target[e]] == l->part[s]; }
FN N product_position(const Live *l, U e) { return ((const N *)l->payload)[e]; }

static int product_responds(const Live *l, const N *state, N m, Row response) {
    for (N i = 0; i < m; i++)
        for (U e = l->edge[state[i]]; e < l->edge[state[i] + 1]; e++)
            if (row_at(response, product_position(l, e)) && product_inner(l, state[i], e)) return 1;
    return 0;
}

/* Classifies a component. Edges with a request that has no response in it are cut: they stay enabled, but lead nowhere. */
static int product_accepts(Live *l, const N *state, N m) {
    const Product *p = (const Product *)l;
    U pending = p->a.untils;
    for (N i = 0; i < m; i++) pending &= p->node[state[i]].owed;
    if (m == 1 || pending) return DISCARD;
    int cut = 0;
    for (int k = 0; k < p->a.pairs; k++) {
        if (product_responds(l, state, m, p->a.response[k])) continue;
        int kept = 0;
        for (N i = 0; i < m; i++)
            for (U e = l->edge[state[i]]; e < l->edge[state[i] + 1]; e++) {
                if (!product_inner(l, state[i], e)) continue;
                if (row_at(p->a.request[k], product_position(l, e))) { l->target[e] = BLOCKED; cut = 1; }
                else kept = 1;
            }
        if (!kept) return DISCARD;
    }
    return cut ? SPLIT : FAIR_PART;
}

/* --------------------------------------------------------------------------------------------------------- API */

API void product_close(Product *p) {
    free(p->node); free(p->latest); free(p->move); free(p->successor);
    p->graph.strong = NULL; /* the state graph's */
    live_close(&p->graph);
}

/* Begins a product with its initial nodes, in the automaton state `start`. The rows must outlive it. */
API Product *product_open(const Live *base, const Automaton *a, U start) {
    Product *p = calloc(1, sizeof *p);
    if (!p) return NULL;
    p->graph = (Live){.strong = base->strong, .labels = base->labels, .breaks = UNFAIR, .accepts = product_accepts,
                      .stride = sizeof(N), .next_payload = (uint8_t *)&p->position};
    p->base = base;
    p->a = *a;
    p->stopped = BLOCKED;
    p->move = calloc(p->move_room = 64, sizeof(Transition));
    p->latest = calloc((size_t)base->n + 1, sizeof(N));
    if (!p->move || !p->latest || base->edges >= BLOCKED) p->graph.fault = L_MEMORY;
    for (N s = 0; s < base->n && !p->graph.fault; s++)
        if (base->mark[s] & M_INITIAL) product_node(p, s, start, BLOCKED);
    return p;
}

/* Expands some more nodes. Returns how many are left (0 also once a run may stop), or a fault. */
API I product_build(Product *p, N most) {
    Live *l = &p->graph;
    for (; most-- && l->built < l->n && !l->fault && p->stopped == BLOCKED; l->built++) product_expand(p, l->built);
    return l->fault ? l->fault : p->stopped == BLOCKED ? (I)(l->n - l->built) : 0;
}

/* Marks the nearest accepting component. Returns its first node, the number of nodes if there is none, or a fault. */
API I product_decide(Product *p) {
    Live *l = &p->graph;
    N *all = NULL, first = 0;
    if (!NEW(mark, l->n) || !live_prepare(l) || !(all = malloc(((size_t)l->n + 1) * sizeof(N)))) return L_MEMORY;
    for (N i = 0; i < l->n; i++) l->part[all[i] = i] = 1;
    int found = live_fair(l, all, l->n, 0);
    free(all);
    while (first < l->n && !(l->mark[first] & M_FAIR)) first++;
    return found < 0 ? (I)found : (I)first;
}

/* Whether a step from a node leaves the limit, and the automaton has not yet refused the run. */
static int product_leaves(Product *p, Node node) {
    return at_limit(p->base, node.state) && product_move(p, node.owed, p->base->edges + node.state).count > 0;
}

/* Gives a flag to every node from which one with the flag can be reached. `from[first[t]..first[t + 1])` lead to t. */
static void product_spread(Live *l, const U *first, const N *from, uint8_t *flags, int flag) {
    N count = 0;
    for (N i = 0; i < l->n; i++)
        if (flags[i] & flag) l->stack[count++] = i;
    while (count) {
        N t = l->stack[--count];
        for (U e = first[t]; e < first[t + 1]; e++)
            if (!(flags[from[e]] & flag)) { flags[from[e]] |= (uint8_t)flag; l->stack[count++] = from[e]; }
    }
}

/* Adds flags to the states of the graph, from a whole product: CONTINUES if a fair, accepted run passes through the state,
 * and LEAVES if a run through it can leave the limit before it is refused. Returns 0 or a fault. */
API I product_survey(Product *p, uint8_t *states) {
    Live *l = &p->graph;
    U *first = calloc((size_t)l->n + 2, sizeof(U));
    N *from = malloc((l->edges + 1) * sizeof(N)), *all = malloc(((size_t)l->n + 1) * sizeof(N));
    uint8_t *flags = calloc((size_t)l->n + 1, 1);
    int fault = first && from && all && flags && NEW(mark, l->n) && live_prepare(l) ? 0 : L_MEMORY;
    if (!fault) {
        /* The edges are reversed first, since the search for components cuts some. */
        for (U e = 0; e < l->edges; e++)
            if (l->target[e] != BLOCKED) first[l->target[e]]++;
        for (N i = 0; i < l->n; i++) first[i + 1] += first[i];
        for (N i = 0; i < l->n; i++)
            for (U e = l->edge[i]; e < l->edge[i + 1]; e++)
                if (l->target[e] != BLOCKED) from[--first[l->target[e]]] = i;
        for (N i = 0; i < l->n; i++) l->part[all[i] = i] = 1;
        fault = live_all_fair(l, all, l->n);
    }
    if (!fault) {
        for (N i = 0; i < l->n; i++) {
            if ((l->mark[i] & M_FAIR) || product_may_stop(p, p->node[i])) flags[i] |= CONTINUES;
            if (product_leaves(p, p->node[i])) flags[i] |= LEAVES;
        }
        product_spread(l, first, from, flags, CONTINUES);
        product_spread(l, first, from, flags, LEAVES);
        for (N i = 0; i < l->n; i++) {
            if (flags[i] == LEAVES) flags[i] |= STRANDS;
            states[p->node[i].state] |= (uint8_t)(flags[i] | (p->node[i].parent == BLOCKED ? INITIAL : 0));
        }
    }
    free(first); free(from); free(all); free(flags);
    return fault ? fault : l->fault;
}

/* Looks in the marked component for an edge in a row (NULL: any) from a node without the obligations `without`. */
API int product_edge(const Product *p, Row row, U without, N *ends) {
    const Live *l = &p->graph;
    for (N s = 0; s < l->n; s++) {
        if (!(l->mark[s] & M_FAIR) || (p->node[s].owed & without)) continue;
        for (U e = l->edge[s]; e < l->edge[s + 1]; e++) {
            if (!product_inner(l, s, e) || (row && !row_at(row, product_position(l, e)))) continue;
            ends[0] = s;
            ends[1] = l->target[e];
            return 1;
        }
    }
    return 0;
}

/* Accessors: the node in which a run may stop (or BLOCKED), and a node's state and parent (BLOCKED for an initial one). */
API N product_stopped(const Product *p) { return p->stopped; }
API N product_state(const Product *p, N node) { return p->node[node].state; }
API N product_parent(const Product *p, N node) { return p->node[node].parent; }
