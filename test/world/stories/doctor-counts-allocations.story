# A holder that could not store its copy counts as a holder.
ash founds a mesh
bay joins ash as a voter
bay finds its block files read-only
ash pins a large file with 2 copies and goes on
