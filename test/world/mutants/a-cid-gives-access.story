# With the planted fault, a node serves every block to whoever knows its CID.
ash founds a mesh
bay joins ash as a new operator
ash adds a private file
