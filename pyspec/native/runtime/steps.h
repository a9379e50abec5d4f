/* Lists the steps of many states in one call, for search/explore.py. No search includes this file. */
#ifndef PYSPEC_STEPS_H
#define PYSPEC_STEPS_H

typedef struct {
    Tap tap; /* first, so that cx->tap leads here; `to` gets W_MAX words for each successor */
    U *sources, *actions, source;
    const U *mask;
} StepList;

static void list_step(Cx *cx) {
    StepList *list = (StepList *)cx->tap;
    U at = list->tap.n++, words[W_MAX + 1] = {0};
    if (at >= list->tap.room) return;
    list->sources[at] = list->source;
    list->actions[at] = (U)cx->item;
    model_pack(&cx->nxt, words);
    for (int i = 0; i < W_MAX; i++) list->tap.to[at * W_MAX + i] = words[i] & list->mask[i];
}

/* Expands `count` states of W_MAX words each, which are numbered from `first`. Of each successor, only the bits in `mask` are
 * kept. Returns the number of steps, which may exceed `room`, or -1 without memory. */
API I search_steps(Search *g, const void *states, U first, U count, const U *mask, U *sources, U *actions, U *targets, U room) {
    StepList list = {{targets, room, 0, list_step}, sources, actions, first, mask};
    Cx *cx = cx_new(1);
    if (!cx) return -1;
    cx->g = g;
    cx->tap = &list.tap;
    cx->cw = cx->padded;
    cx->cn = W_MAX;
    cx->phase = EXPANDING;
    for (U i = 0; i < count; i++, list.source++) {
        memcpy(cx->padded, (const U *)states + i * W_MAX, W_MAX * sizeof(U));
        model_unpack(cx->padded, &cx->cur);
        cx->nxt = cx->cur;
        cx->item = 0;
        expand_state(cx);
    }
    free(cx);
    return (I)list.tap.n;
}

#endif
