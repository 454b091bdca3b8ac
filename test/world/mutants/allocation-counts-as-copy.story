# With the planted fault, `pin status` takes every holder that answers for a copy.
ash founds a mesh
bay joins ash as a voter
bay finds its block files read-only
ash pins a large file with 2 copies and goes on
