#!/bin/sh
# Save this as .git/hooks/pre-commit, and make it executable.
# It checks the changed protocols, and those that import or refine a changed or deleted file.
# It reads the working tree, so it also sees unstaged changes.
git diff --cached --name-only --no-renames -z -- '*.pspec' | xargs -0 pyspec check --changed --
