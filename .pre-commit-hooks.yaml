# Hooks for https://pre-commit.com; docs/checking-in-ci.md shows how a repository uses them.
- id: pyspec-check
  name: check specifications
  description: Check the model `ci` of each protocol that changed, or that imports or refines a changed file.
  entry: pyspec check --changed
  language: python
  files: \.pspec$
  always_run: true # also for a commit that only deletes a module
  require_serial: true
- id: pyspec-fmt
  name: format specifications
  description: Format changed specifications in place.
  entry: pyspec fmt
  language: python
  files: \.pspec$
  require_serial: true
