"""Options that several commands share, and MPI."""
