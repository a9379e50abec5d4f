"""`python -m pyspec.cli.commands.record_layout`: add to each protocol's layout what is new in its types."""

from pyspec.runtime.core import layout, protocol


def main() -> None:
    """Write the layouts that have changed, and name them."""
    for name in protocol.names():
        codec = protocol.find(name).codec
        path, text = layout.file_of(codec.classes), layout.write(codec.layout)
        if not path.exists() or path.read_text(encoding="utf-8") != text:
            path.write_text(text, encoding="utf-8")
            print(f"{path}: version {codec.version}")


if __name__ == "__main__":
    main()
