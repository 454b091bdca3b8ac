# `recover` advised --keep on the node that had no state to keep.
seed 1
ash founds a mesh
bay joins ash as a voter
ash crashes, and a file of cell/log is deleted
ash crashes, and a file of cell/state is deleted
