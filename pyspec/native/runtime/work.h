/* Counts the work of a guided trial, in turns of a loop. Unlike time, the count is the same on every machine.
 *
 * codegen/guided.py puts count_turn() into the model's loops. So a trial also ends on time if one state is very costly. */
#ifndef PYSPEC_WORK_H
#define PYSPEC_WORK_H

#define TURNS_BETWEEN_LOOKS 65536
#define work_done(cx) ((cx)->work - (U)(cx)->turns_left)

static COLD void look_up_from_work(Cx *cx) {
    U done = work_done(cx);
    cx->work = done + TURNS_BETWEEN_LOOKS;
    cx->turns_left = TURNS_BETWEEN_LOOKS;
    if (cx->quit && (done > cx->most_work || __atomic_load_n(&cx->g->stop, __ATOMIC_RELAXED))) longjmp(*cx->quit, 1);
}

/* May end the trial, by a jump to cx->quit. */
#define count_turn(cx) do { if (UNLIKELY(--(cx)->turns_left < 0)) look_up_from_work(cx); } while (0)
/* For other work, which counts as so many turns. */
#define count_work(cx, turns) ((cx)->turns_left -= (I)(turns))

#endif
