"""A script that is loaded once is gone after a restart of the server."""

import valkey

SOURCE = "return redis.call('incr', KEYS[1])"
cache = valkey.Valkey("cache")
digest = cache.script_load(SOURCE)


def visit(name, repaired):
    if repaired:
        cache.eval(SOURCE, 1, name)
    else:
        cache.evalsha(digest, 1, name)
