"""Each step of an implementation, judged against the specification."""
