/* The tree of a program, and what runs it: calls, closures, cells, streams, and attempts that may fail. */

typedef struct Node Node;
typedef struct Site Site;

/* An expression returns its value. A statement or stream returns 0, or the value that its routine is to return. */
typedef Value Operation(Node *node, Value *frame);

struct Node {
    Operation *run; /* none for a constant or a local */
    Value constant;
    u32 number; /* a slot of the frame, a routine, a variable ...: each operation says which */
    u32 place, count;
    Site *site;
    Node *parts[];
};

typedef struct {
    Node *body;
    u64 slots; /* of its frame, which begins with what it captures and its parameters */
} Routine;

/* Takes the items of a stream. A result other than 0 ends the stream, which then returns it. */
typedef struct Consumer {
    Value (*take)(struct Consumer *self, Value item);
    struct Consumer *outer;
    Node *node;
    Value *frame;
    Value subject;
} Consumer;

#define OPERATION(name) EXPORT Value op_##name(Node *node, Value *frame)
#define PART(at) evaluate(node->parts[at], frame)

static Array nodes, routines;
static Consumer *consumer; /* of the stream that is running */
static char *stack_limit;
static bool wants_all_steps; /* false where the first may be enough, or there may be too many to record */

/* What has been read, for memo.h: a bit for each variable of the current state, as many for any other, and these. */
static u64 reads;
#define READS_WHOLE (1ull << 62) /* all of another state, as an assignment does */
#define HAS_EFFECT (1ull << 63)  /* the result must not be used again */

INLINE Value evaluate(Node *node, Value *frame) {
    return node->run ? node->run(node, frame) : node->constant ?: frame[node->number];
}

INLINE Routine *enter(u32 routine) {
    require((char *)__builtin_frame_address(0) > stack_limit);
    spend(2);
    return (Routine *)routines.words + routine;
}

/* Calls a routine with up to two arguments. */
static Value invoke(u32 number, const Value *captured, u32 count, Value first, Value second) {
    Routine *routine = enter(number);
    Value frame[routine->slots + 2];
    EACH(at, count) frame[at] = captured[at];
    frame[count] = first;
    frame[count + 1] = second;
    return evaluate(routine->body, frame);
}

static Value call(Value closure, Value first, Value second) {
    return invoke(object(closure)->routine, object(closure)->items, object(closure)->size, first, second);
}

OUTLINE Value compute_cell(Value cell) {
    Value result = call(cell, 0, 0);
    if (!is_temporary(cell)) lasting(result);
    else if (is_temporary(result)) hold(cell);
    return object(cell)->result = result;
}

INLINE Value force_lazily(Value cell) { return object(cell)->result ?: compute_cell(cell); }

/* Gives an item to the consumer, which runs as a part of the stream around this one. */
INLINE Value yield(Value item) {
    Consumer *taker = consumer;
    consumer = taker->outer;
    Value result = taker->take(taker, item);
    consumer = taker;
    return result;
}

/* Runs a stream for a consumer, whose fields follow. */
#define CONSUME(stream, ...)                               \
    ({                                                     \
        Consumer taker = {.outer = consumer, __VA_ARGS__}; \
        consumer = &taker;                                 \
        Value ended = (stream);                            \
        consumer = taker.outer;                            \
        ended;                                             \
    })

static Value take_onto_stack(Consumer *self, Value item) {
    push(&stack, lasting(item));
    return 0;
}

/* Runs a task, and returns how it ended. */
OUTLINE Failure catch_all(void (*task)(void *), void *argument) {
    jmp_buf here, *outer = handler;
    Consumer *taker = consumer;
    u64 height = stack.count;
    bool wanted_all = wants_all_steps;
    handler = &here;
    Failure failure = _setjmp(here);
    if (failure) {
        consumer = taker;
        stack.count = height;
        wants_all_steps = wanted_all;
        reads |= HAS_EFFECT; /* what was read before is lost */
    } else {
        task(argument);
    }
    handler = outer;
    return failure;
}

/* The same, but only for failures of the evaluation. */
static Failure attempt(void (*task)(void *), void *argument) {
    Failure failure = catch_all(task, argument);
    if (failure >= ABORTED) fail(failure);
    return failure;
}
