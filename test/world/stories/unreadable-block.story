# A read error is not handled like damage.
ash founds a mesh
bay joins ash as a voter
ash pins a large file with 2 copies and waits
ash finds its block files unreadable
