"""Extensions for documentation generators: `pyspec.ext.sphinx`, and the MkDocs plugin `pyspec`."""
