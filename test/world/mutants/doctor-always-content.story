# With the planted fault, doctor overlooks that the cell has no quorum.
ash founds a mesh
bay joins ash as a voter
bay is switched off
