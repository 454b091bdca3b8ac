# A holder that cannot write keeps its allocation.
ash founds a mesh
bay joins ash as a voter
cob joins ash as a voter
bay finds its block files read-only
ash pins a large file with 2 copies and goes on
ash pins a large file with 2 copies and goes on
