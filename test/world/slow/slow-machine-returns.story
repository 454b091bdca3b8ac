# A slow machine gave up its trial just as the cell let it vote.
seed 1
ash founds a mesh
bay joins ash as a voter
bay works only 10 % of the time
bay crashes, and a file of cell/log is flipped
