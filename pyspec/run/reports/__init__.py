"""Reports as data and as text, and the exit code that follows from them."""
