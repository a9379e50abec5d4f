/* Finds fair cycles in the graph of a search (../live.h), and lassos through them.
 *
 * A run that violates the property ends in a strongly connected component of the states that it may stay in. The component
 * is fair if it contains an edge for every weakly fair step that is enabled in all its states, and for every strongly fair
 * step that is enabled in any. States that enable a starved strongly fair step are removed, and the rest is searched again
 * (Emerson and Lei 1987). Components are found by an iterative version of Tarjan's algorithm (1972).
 *
 * Partial-order reduction preserves neither the order of steps nor when they are enabled. After it, every cycle counts as
 * fair, and fairness only means that a run continues while a fair step is enabled. */
#include "../graph.h"

static void live_close(Live *l) {
    if (!l) return;
    close_shares(l);
    free(l->cx); free(l->at); free(l->slot); free(l->edge); free(l->target); free(l->label); free(l->hash); free(l->name);
    free(l->strong); free(l->truth[0]); free(l->truth[1]); free(l->mark); free(l->part); free(l->num); free(l->low);
    free(l->stack); free(l->frame); free(l->next); free(l->payload); free(l->key);
    free(l);
}

/* Allocates what the search for components needs; returns 0 if there is no memory. */
int live_prepare(Live *l) {
    return NEW(part, l->n) && NEW(num, l->n) && NEW(low, l->n) && NEW(stack, l->n) && NEW(frame, l->n) && NEW(next, l->n);
}

/* The label of the steps that break a formula. */
N live_breaking(Live *l, U formula) { return live_label(l, mix(stir(0x62726b, formula)), BREAKS); }

/* ------------------------------------------------------------------------------------------------- fair components */

enum { DISCARD, FAIR_PART, SPLIT };

static void live_enabled(const Live *l, N s, U *enabled, U *taken) {
    for (U e = l->edge[s]; e < l->edge[s + 1]; e++) {
        N b = l->label[e];
        if (b == UNFAIR) continue;
        enabled[b >> 6] |= (U)1 << (b & 63);
        if (taken && l->target[e] != BLOCKED && l->part[l->target[e]] == l->part[s]) taken[b >> 6] |= (U)1 << (b & 63);
    }
}

/* Classifies a component. `starved` receives the strongly fair steps that are enabled in it but not taken. */
static int live_examine(const Live *l, const N *state, N m, U *starved) {
    U words = l->labels / 64 + 1;
    U always[LABEL_WORDS], sometimes[LABEL_WORDS], taken[LABEL_WORDS], here[LABEL_WORDS];
    memset(always, 255, words * sizeof(U));
    memset(sometimes, 0, words * sizeof(U));
    memset(taken, 0, words * sizeof(U));
    int starving = 0;
    for (N i = 0; i < m; i++) {
        memset(here, 0, words * sizeof(U));
        live_enabled(l, state[i], here, taken);
        for (U k = 0; k < words; k++) { always[k] &= here[k]; sometimes[k] |= here[k]; }
    }
    if (l->breaks != UNFAIR && !(taken[l->breaks >> 6] >> (l->breaks & 63) & 1)) return DISCARD;
    if (l->reduced && m > 1) return FAIR_PART;
    memset(starved, 0, words * sizeof(U));
    for (N b = 0; b < l->labels; b++) {
        U bit = (U)1 << (b & 63);
        if (l->strong[b] == BREAKS || (taken[b >> 6] & bit)) continue;
        if (l->strong[b] == PAIRED && (taken[(b + 1) >> 6] >> ((b + 1) & 63) & 1)) continue;
        if (!l->strong[b]) {
            if (always[b >> 6] & bit) return DISCARD;
        } else if (sometimes[b >> 6] & bit) {
            starved[b >> 6] |= bit;
            starving = 1;
        }
    }
    return starving ? SPLIT : FAIR_PART;
}

/* Makes a new part of the states of a component that enable no starved step. */
static int live_split(Live *l, const N *state, N m, const U *starved, Pending *rest) {
    U words = l->labels / 64 + 1, here[LABEL_WORDS];
    rest->n = 0;
    if (!(rest->state = malloc(m * sizeof(N)))) return 0;
    for (N i = 0; i < m; i++) {
        N s = state[i];
        memset(here, 0, words * sizeof(U));
        live_enabled(l, s, here, NULL);
        int bad = 0;
        for (U k = 0; k < words; k++) bad |= (here[k] & starved[k]) != 0;
        if (!bad) rest->state[rest->n++] = s;
        l->num[s] = 0;
    }
    for (N i = 0; i < m; i++) l->part[state[i]] = 0;
    l->last++;
    for (N i = 0; i < rest->n; i++) l->part[rest->state[i]] = l->last;
    return 1;
}

/* Handles a finished component: marks it if it is fair, or splits or discards it. Returns 0 or a fault. */
static int live_component(Live *l, N *state, N m, Pending *todo, U *todos, U most) {
    U starved[LABEL_WORDS];
    l->last++;
    for (N i = 0; i < m; i++) l->part[state[i]] = l->last;
    int what = l->accepts ? l->accepts(l, state, m) : FAIR_PART;
    if (what == FAIR_PART) what = live_examine(l, state, m, starved);
    else if (what == SPLIT) memset(starved, 0, (l->labels / 64 + 1) * sizeof(U));
    if (what == FAIR_PART) {
        for (N i = 0; i < m; i++) l->mark[state[i]] |= M_FAIR;
        return 0;
    }
    if (what == SPLIT && m > 1) {
        if (*todos == most || !live_split(l, state, m, starved, &todo[*todos])) return L_MEMORY;
        ++*todos;
        return 0;
    }
    for (N i = 0; i < m; i++) l->part[state[i]] = 0;
    return 0;
}

/* The components of the part that `root` is in, as far as they can be reached from it. 0, or a fault. */
static int live_tarjan(Live *l, N root, N *count, Pending *todo, U *todos, U most) {
    N id = l->part[root], depth = 0, top = 0;
    l->frame[0] = root;
    l->next[0] = l->edge[root];
    l->num[root] = l->low[root] = ++*count;
    l->stack[top++] = root;
    for (;;) {
        N s = l->frame[depth];
        if (l->next[depth] < l->edge[s + 1]) {
            N t = l->target[l->next[depth]++];
            if (t == BLOCKED || l->part[t] != id) continue;
            if (l->num[t]) {
                if (l->num[t] < l->low[s]) l->low[s] = l->num[t];
                continue;
            }
            l->num[t] = l->low[t] = ++*count;
            l->stack[top++] = t;
            l->frame[++depth] = t;
            l->next[depth] = l->edge[t];
            continue;
        }
        if (l->low[s] == l->num[s]) {
            N first = top;
            do first--; while (l->stack[first] != s);
            int fault = live_component(l, l->stack + first, top - first, todo, todos, most);
            if (fault) return fault;
            top = first;
        }
        if (!depth) return 0;
        N before = l->frame[--depth];
        if (l->low[s] < l->low[before]) l->low[before] = l->low[s];
    }
}

FN int live_all(const Live *l, N s, int marks) { return (l->mark[s] & marks) == marks; }

#define MOST_PENDING ((U)1 << 20)

/* Marks every fair component among the reached states that are in part 1. Returns 0 or a fault. */
static int live_all_fair(Live *l, N *reached, N m) {
    Pending *todo = calloc(MOST_PENDING, sizeof(Pending));
    if (!todo) return L_MEMORY;
    U todos = 1;
    int fault = 0;
    todo[0] = (Pending){reached, m};
    l->last = 1;
    while (todos && !fault) {
        Pending p = todo[--todos];
        N id = p.state != reached && p.n ? l->part[p.state[0]] : 1, count = 0;
        for (N i = 0; i < p.n && !fault; i++)
            if (l->part[p.state[i]] == id && !l->num[p.state[i]])
                fault = live_tarjan(l, p.state[i], &count, todo, &todos, MOST_PENDING);
        if (p.state != reached) free(p.state);
    }
    while (todos) if (todo[--todos].state != reached) free(todo[todos].state);
    free(todo);
    return fault;
}

/* The same, but only the nearest component that has a state with these marks stays marked. Returns 1, or a fault. If
 * there is none, it returns 0 and all stay marked. */
static int live_fair(Live *l, N *reached, N m, int marks) {
    int fault = live_all_fair(l, reached, m);
    if (fault) return fault;
    N nearest = 0;
    while (nearest < m && !live_all(l, reached[nearest], M_FAIR | marks)) nearest++;
    if (nearest == m) return 0;
    N kept = l->part[reached[nearest]]; /* 0 for a single state from live_trim() */
    for (N i = 0; i < m; i++)
        if (kept ? l->part[reached[i]] != kept : i != nearest) l->mark[reached[i]] &= (uint8_t)~M_FAIR;
    return 1;
}

static int live_holds(const Live *l, int side, U formula, N s) {
    return l->truth[side][formula * l->row + (s >> 3)] >> (s & 7) & 1;
}

/* Marks the states that a violating run may stay in (INSIDE), start from (START) or must revisit (MUST). */
static void live_marks(Live *l, int shape, U formula) {
    for (N s = 0; s < l->n; s++) {
        int first = live_holds(l, 0, formula, s), second = live_holds(l, 1, formula, s);
        int inside = shape == EVENTUALLY_ALWAYS || shape == EVENTUALLY_ALWAYS_STEPS || !(shape == LEADS_TO ? second : first);
        int start = inside && (shape != LEADS_TO || first) && (shape != EVENTUALLY || (l->mark[s] & M_INITIAL));
        l->mark[s] = (uint8_t)((l->mark[s] & (M_INITIAL | M_TRANSIENT)) | (inside ? M_INSIDE : 0) | (start ? M_START : 0) |
                               (shape == EVENTUALLY_ALWAYS && !first ? M_MUST : 0));
    }
}

/* Removes a state from part 1 if it has no step into it, and returns 1. The state is then a component of its own, and
 * fair if no fair step is enabled. */
static int live_remove_sink(Live *l, N s) {
    int is_left = l->breaks != UNFAIR;
    for (U e = l->edge[s]; e < l->edge[s + 1]; e++) {
        if (l->target[e] != BLOCKED && l->part[l->target[e]]) return 0;
        if (!is_left) is_left = l->label[e] != UNFAIR && l->strong[l->label[e]] != BREAKS;
    }
    l->part[s] = 0;
    if (!is_left) l->mark[s] |= M_FAIR;
    return 1;
}

/* Removes sinks from part 1, which has m states.
 *
 * Most steps lead to a later state, so a sweep from the last state removes long chains. It reads the edges in order, where
 * Tarjan's algorithm waits for memory at each state. That makes it so much cheaper that it is repeated while it removes a
 * sixteenth of the states. */
static void live_trim(Live *l, N m) {
    N removed;
    do {
        removed = 0;
        for (N s = l->n; s-- > 0;) removed += l->part[s] && live_remove_sink(l, s);
    } while (removed > m / 16);
}

/* Whether a fair run may visit a state with these marks infinitely often, as far as is known. */
static int live_may_recur(const Live *l, int marks) {
    for (N s = 0; s < l->n; s++)
        if ((l->mark[s] & (marks | M_TRANSIENT)) == marks) return 1;
    return 0;
}

/* 1: some fair run violates a property (see the marks); 0: none does; or a fault.
 *
 * An "eventually always" that holds has found the fair components of the whole graph. All other states are TRANSIENT,
 * whatever the property, and that often decides the later ones without a search. */
static int live_decide(Live *l, int shape, U formula) {
    int recurring = shape == EVENTUALLY_ALWAYS ? M_MUST : M_INSIDE;
    live_marks(l, shape, formula);
    l->breaks = shape == EVENTUALLY_ALWAYS_STEPS ? live_breaking(l, formula) : UNFAIR;
    if (l->fault) return l->fault;
    if (!live_may_recur(l, recurring)) return 0;
    memset(l->part, 0, l->n * sizeof(N));
    memset(l->num, 0, l->n * sizeof(N));
    N m = 0, *reached = malloc(((size_t)l->n + 1) * sizeof(N));
    if (!reached) return L_MEMORY;
    for (N s = 0; s < l->n; s++)
        if (l->mark[s] & M_START) { l->part[s] = 1; reached[m++] = s; }
    for (N i = 0; i < m && m < l->n; i++)
        for (U e = l->edge[reached[i]]; e < l->edge[reached[i] + 1]; e++) {
            N t = l->target[e];
            if (t != BLOCKED && !l->part[t] && (l->mark[t] & M_INSIDE)) { l->part[t] = 1; reached[m++] = t; }
        }
    live_trim(l, m);
    int found = live_fair(l, reached, m, recurring);
    free(reached);
    if (!found && shape == EVENTUALLY_ALWAYS)
        for (N s = 0; s < l->n; s++)
            if (!(l->mark[s] & M_FAIR)) l->mark[s] |= M_TRANSIENT;
    return found;
}

/* -------------------------------------------------------------------------------------------------------- traps */

static int live_is_closed(Live *l, const N *state, N m) {
    for (N i = 0; i < m; i++)
        for (U e = l->edge[state[i]]; e < l->edge[state[i] + 1]; e++)
            if (l->target[e] == BLOCKED || l->part[l->target[e]] != l->part[state[i]]) return DISCARD;
    return FAIR_PART;
}

static int live_is_closed_by_limit(Live *l, const N *state, N m) {
    int verdict = DISCARD;
    for (N i = 0; i < m; i++)
        for (U e = l->edge[state[i]]; e < l->edge[state[i] + 1]; e++) {
            if (l->target[e] == BLOCKED) verdict = FAIR_PART;
            else if (l->part[l->target[e]] != l->part[state[i]]) return DISCARD;
        }
    return verdict;
}

/* Gives a part to each component that no step leaves (pyspec/check/stuck), and 0 to all other states; with `at_limit`, to
 * each that only blocked steps leave. The graph must have no fair steps. Returns 0 or a fault. */
API int liveness_find_traps(Live *l, int at_limit) {
    N *every = malloc(((size_t)l->n + 1) * sizeof(N));
    if (!every) return L_MEMORY;
    for (N s = 0; s < l->n; s++) { every[s] = s; l->part[s] = 1; l->num[s] = 0; }
    l->breaks = UNFAIR;
    l->accepts = at_limit ? live_is_closed_by_limit : live_is_closed;
    int fault = live_all_fair(l, every, l->n);
    l->accepts = NULL;
    free(every);
    return fault;
}

/* Writes the first state of each trap in which a formula never holds, and no step breaks the formula `kept` (if that is not
 * negative). Returns their number. */
API N liveness_list_traps(Live *l, U formula, I kept, N *out) {
    N count = 0, *is_settled = l->low; /* by part - 1: there are at most n components, numbered from 2 */
    N breaking = kept < 0 ? BLOCKED : live_breaking(l, (U)kept);
    memset(is_settled, 0, ((size_t)l->n + 1) * sizeof(N));
    for (N s = 0; s < l->n; s++) {
        if (!l->part[s]) continue;
        is_settled[l->part[s] - 1] |= (N)live_holds(l, 0, formula, s);
        for (U e = l->edge[s]; e < l->edge[s + 1]; e++) is_settled[l->part[s] - 1] |= l->label[e] == breaking;
    }
    for (N s = 0; s < l->n; s++)
        if (l->part[s] && !is_settled[l->part[s] - 1]) { is_settled[l->part[s] - 1] = 1; out[count++] = s; }
    return count;
}

/* ------------------------------------------------------------------------------------------------------- lassos */

/* Finds a shortest path from `from` to `to` through states with the marks `through`. BLOCKED as an end means any state with
 * that end's marks. Writes at most `room` states, last first; returns the length, or 0 if there is no path. */
static N live_path(Live *l, N from, int from_marks, int through, N to, int to_marks, N *out, N room) {
    N head = 0, tail = 0, *queue = l->stack, *before = l->num;
    memset(before, 0, l->n * sizeof(N)); /* the predecessor + 1; n + 1 for a start state */
    for (N s = from == BLOCKED ? 0 : from; s < (from == BLOCKED ? l->n : from + 1); s++)
        if (from != BLOCKED || live_all(l, s, from_marks)) { before[s] = l->n + 1; queue[tail++] = s; }
    while (head < tail) {
        N s = queue[head++], length = 0;
        if (to == BLOCKED ? live_all(l, s, to_marks) : s == to) {
            for (;; s = before[s] - 1) {
                if (length < room) out[length] = s;
                length++;
                if (before[s] == l->n + 1) return length;
            }
        }
        for (U e = l->edge[s]; e < l->edge[s + 1]; e++) {
            N t = l->target[e];
            if (t != BLOCKED && !before[t] && live_all(l, t, through)) { before[t] = s + 1; queue[tail++] = t; }
        }
    }
    return 0;
}

/* Looks for an edge with this label in the fair component, and returns 1 and its ends. Otherwise returns 0 and marks the
 * states in which the label is disabled. */
static int live_taken(Live *l, N label, N *ends) {
    for (N s = 0; s < l->n; s++) {
        l->mark[s] &= (uint8_t)~M_GOAL;
        if (!(l->mark[s] & M_FAIR)) continue;
        int enabled = 0;
        for (U e = l->edge[s]; e < l->edge[s + 1]; e++) {
            if (l->label[e] != label) continue;
            enabled = 1;
            if (l->target[e] == BLOCKED || !(l->mark[l->target[e]] & M_FAIR)) continue;
            ends[0] = s;
            ends[1] = l->target[e];
            return 1;
        }
        if (!enabled) l->mark[s] |= M_GOAL;
    }
    return 0;
}

API int liveness_decide(Live *l, int shape, U formula) { return live_decide(l, shape, formula); }
API U liveness_path(Live *l, N from, int from_marks, int through, N to, int to_marks, N *out, N room) {
    return live_path(l, from, from_marks, through, to, to_marks, out, room);
}
API int liveness_taken(Live *l, N label, N *ends) { return live_taken(l, label, ends); }
/* Accessors: the label that the run must take infinitely often, the number of labels, a label's kind, a state's log position,
 * and the numbers of states and edges. */
API N liveness_breaks(Live *l) { return l->breaks; }
API N liveness_labels(Live *l) { return l->labels; }
API int liveness_strong(Live *l, N label) { return l->strong[label]; }
API U liveness_at(Live *l, N s) { return l->at[s]; }
API N liveness_states(Live *l) { return l->n; }
API U liveness_edges(Live *l) { return l->edges; }
API void liveness_close(Live *l) { live_close(l); }
