# With the planted fault, one operator revokes the node of another.
ash founds a mesh
bay joins ash as a new operator
ash tries to remove bay of another operator
