"""Code that only the names of earlier releases reach.

Nothing else imports this package. `pyspec.base.moved` loads a module of it when a program first uses such a name.
"""
