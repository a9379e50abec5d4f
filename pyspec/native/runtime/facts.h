/* A state as a multiset of facts, for the guided search (guided.h). The generated model_facts (codegen/facts.py) lists them.
 *
 * A fact is a hash: of a variable, of all variables of one node, or of one element of a collection such as the network.
 * The second of two equal facts gets another hash than the first, so that a growing quorum makes new facts although its
 * nodes have no names. No verdict rests on any of this: a collision only hides a novelty. */
#ifndef PYSPEC_FACTS_H
#define PYSPEC_FACTS_H

#define MOST_FACTS 128 /* of each of the two sizes; further ones are ignored */
#define FACT_SLOTS 512 /* twice as many as there can be facts */

enum { IGNORED, COARSE, FINE }; /* COARSE: only the size of a collection, and only the case of its elements */

/* What one trial can see of a state. */
typedef struct {
    uint8_t detail[AT_LEAST_1(N_PARTS)];
    int named; /* if 0, a node is only told apart as "this one" or "another" */
} Lens;

typedef struct {
    U stamp, sum;                              /* sum: of the major facts */
    U major[MOST_FACTS], minor[MOST_FACTS];    /* minor: elements of collections */
    U fresh[2 * MOST_FACTS];                   /* those that the previous state lacks */
    uint8_t is_major[2 * MOST_FACTS];          /* of each fresh fact */
    unsigned majors, minors, freshes;
    struct FactSlot { U hash, stamp; unsigned now, before; } slot[2 * FACT_SLOTS];
} Facts;

/* Begins the list of another state. Unless it `follows` the last one, all its facts are fresh. */
FN void begin_facts(Facts *f, int follows) {
    f->stamp += follows ? 1 : 2;
    f->sum = f->majors = f->minors = f->freshes = 0;
}

/* The slot of a hash in the half of the table that belongs to a stamp, or the empty one where it would go. */
FN struct FactSlot *fact_slot(Facts *f, U hash, U stamp) {
    struct FactSlot *half = f->slot + (stamp & 1) * FACT_SLOTS;
    U i = hash % FACT_SLOTS;
    while (half[i].stamp == stamp && half[i].hash != hash) i = (i + 1) % FACT_SLOTS;
    return half + i;
}

static void add_fact(Facts *f, U hash, int major) {
    if ((major ? f->majors : f->minors) == MOST_FACTS) return;
    struct FactSlot *slot = fact_slot(f, hash, f->stamp);
    if (slot->stamp != f->stamp) {
        const struct FactSlot *old = fact_slot(f, hash, f->stamp - 1);
        *slot = (struct FactSlot){hash, f->stamp, 0, old->stamp == f->stamp - 1 ? old->now : 0};
    }
    U fact = mix(hash + ++slot->now);
    if (major) f->sum += f->major[f->majors++] = fact;
    else f->minor[f->minors++] = fact;
    if (slot->now <= slot->before) return;
    f->is_major[f->freshes] = (uint8_t)major;
    f->fresh[f->freshes++] = fact;
}

/* ------------------------------------------------------------------------------ for codegen/distance.py */

#define FAR ((U)1 << 30) /* no distance is greater */

FN U capped(U distance) { return distance < FAR ? distance : FAR; }
/* By how much a must shrink for a <= b, or with `strict` for a < b. */
FN U excess(I a, I b, int strict) { return a < b ? 0 : capped(capped((U)a - (U)b) + (U)strict); }

#endif
