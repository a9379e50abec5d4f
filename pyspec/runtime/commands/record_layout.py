"""`python -m pyspec.runtime.commands.record_layout`: add to each protocol's layout what is new in its types."""

from pyspec.runtime.core import layout, protocol


def record(core: protocol.Protocol) -> None:
    """Write a protocol's layout if it has changed, and name the file."""
    path, text = layout.file_of(core.codec.classes), layout.write(core.codec.layout)
    if not path.exists() or path.read_text(encoding="utf-8") != text:
        path.write_text(text, encoding="utf-8")
        print(f"{path}: version {core.codec.version}")


def main() -> None:
    """Record the layouts of all protocols that come with pyspec."""
    for name in protocol.names():
        record(protocol.find(name))


if __name__ == "__main__":
    main()
