# With the planted fault, a founder that leaves takes the right to invite operators with it.
ash founds a mesh
bay joins ash as a voter
ash leaves
