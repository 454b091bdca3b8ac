# The answer comes from the index, and not from the file.
ash founds a mesh
bay joins ash as a voter
ash pins a large file with 2 copies and waits
a large block of ash is zeroed
