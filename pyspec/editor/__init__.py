"""Questions about the text of a specification while it is written: what is wrong, what stands here, what fits here.

Nothing here knows of editors or protocols: `pyspec.lsp` carries the answers to an editor.
"""
