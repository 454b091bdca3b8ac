# With the planted fault, a cell that continues on a member that slept counts as absent.
ash founds a mesh
bay joins ash as a new operator
cob joins ash as a sleeper
ash is lost with its disk
