# The model overlooked the second loss of a node, for a signal that began after the first.
seed 1
ash founds a mesh
ash crashes, and a file of memory is cut
ash receives 5 readings of heat
25 s pass
ash crashes, and a file of blocks/index is deleted
