"""What every protocol and every host shares: events and effects, and data as bytes."""
