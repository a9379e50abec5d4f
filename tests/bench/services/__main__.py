"""`python -m tests.bench.services FOLDER [NAME...]`: runs the libraries, and each bug before and after its fix.

It installs them from the package index into the folder. The last third of each table was set aside while the services
were written.
"""

import os
import subprocess
import sys
from pathlib import Path

LIBRARY_RUNS, BUG_SECONDS = 24, 60
LIBRARIES = "RedisLock Pottery Kazoo Arq Rq Limits Dramatiq MongoLock Walrus Saq ApScheduler Tooz"
#: Sets of packages that can be installed side by side. The first has the libraries, and what all of them need.
PACKAGES = {
    "current": """python-redis-lock==4.0.1 pottery==3.0.1 arq==0.28.0 rq==3.1.0 limits==5.8.0 dramatiq==2.2.1
        mongolock==1.3.4 walrus==0.9.8 saq==0.26.4 apscheduler==3.11.4 tooz==9.2.0
        amqp billiard celery croniter debtcollector deprecated fasteners futurist iso8601 kombu mmh3 netaddr oslo.i18n
        oslo.serialization oslo.utils pbr prometheus_client psutil pyparsing python-dateutil pytz six stevedore tenacity
        tzdata tzlocal vine voluptuous wrapt""",
    "a-before": "kazoo==2.8.0 arq==0.24.0 rq==1.10.1 dramatiq==1.12.3 huey==1.5.3 pottery==1.4.6 celery_once==1.3.0",
    "a-after": "kazoo==2.9.0 arq==0.25.0 rq==1.11.0 dramatiq==1.13.0 huey==1.5.4 pottery==1.4.7 celery_once==2.0.0",
    "b-before": "arq==0.26.1 dramatiq==1.10.0",
    "b-after": "arq==0.26.3 dramatiq==1.11.0",
    "c-before": "redis==2.10.6",
    "c-after": "redis==3.0.0",
    "redis3": "redis==3.5.3",
    "redis4": "redis==4.3.4 async_timeout",
    "redis5": "redis==5.0.8 async_timeout",
}
#: The sets that have each bug's versions, and a redis-py that they work with.
BUGS = {
    "RedisPyRelease": ("c",),
    "KazooReadLock": ("a",),
    "ArqRetry": ("b", "redis5"),
    "RqDependency": ("a", "redis5"),
    "DramatiqRequeue": ("b", "redis5"),
    "HueyLock": ("a", "redis5"),
    "CeleryOnce": ("a", "redis5"),
    "ArqStatus": ("a", "redis4"),
    "DramatiqJoin": ("a", "redis5"),
    "PotteryDeque": ("a", "redis3"),
}


def measure(folder: Path, module: str, name: str, runs: int, *sets: str) -> None:
    targets = [folder / packages for packages in (*sets, "current")]
    for target in targets:
        if not target.exists():
            install = [sys.executable, "-m", "pip", "install", "-q", "--no-deps", "--target", target]
            subprocess.run([*install, *PACKAGES[target.name].split()], check=True)
    command = [sys.executable, "-m", f"{__package__}.measure", module, name, str(runs), str(BUG_SECONDS), *targets]
    done = subprocess.run(command, capture_output=True, text=True, env=os.environ | {"PYTHONHASHSEED": "1"})
    print(name, *sets[:1], done.stdout or done.stderr, end="", flush=True)


if __name__ == "__main__":
    folder = Path(sys.argv[1])
    for name in sys.argv[2:] or [*LIBRARIES.split(), *BUGS]:
        if name in BUGS:
            versions, *client = BUGS[name]
            for time in ("before", "after"):
                measure(folder, "bugs", name, sys.maxsize, f"{versions}-{time}", *client)
        else:
            measure(folder, "libraries", name, LIBRARY_RUNS)
