# With the planted fault, a node that has left starts a generation, and its cell follows it.
ash founds a mesh
bay joins ash as a voter
ash leaves
ash is recovered by mistake
