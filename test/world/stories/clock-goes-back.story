# A node whose clock goes back must not ban its peers.
ash founds a mesh
bay joins ash as a new operator
the clock of bay leaps 2 days back
