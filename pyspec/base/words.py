"""Numbers as text for people: counts, counts with their noun, times and sizes."""


def count(number: float) -> str:
    """A number with thousands separators: 1,745,408."""
    return f"{number:,.0f}"


def duration(seconds: float) -> str:
    """Formats seconds: 0.02 s, 4.1 s, 3 min 20 s, 2 h 5 min."""
    if seconds < 10:
        return f"{seconds:.2f} s"
    if seconds < 60:
        return f"{seconds:.1f} s"
    if seconds < 3600:
        return f"{int(seconds) // 60} min {int(seconds) % 60} s"
    return f"{int(seconds) // 3600} h {int(seconds) % 3600 // 60} min"


def size(octets: float) -> str:
    """Formats bytes: 512 B, 1.5 MB, 2.0 GB."""
    for unit in ("B", "kB", "MB", "GB"):
        if octets < 1000:
            return f"{octets:.0f} {unit}" if unit == "B" else f"{octets:.1f} {unit}"
        octets /= 1000
    return f"{octets:.1f} TB"


def plural(number: int, singular: str, many: str | None = None) -> str:
    """A count with its noun: `1 step`, `3,000 steps`. `many` is the plural, if that is not made with an s."""
    return f"{count(number)} {singular if number == 1 else many or singular + 's'}"
