# Nobody reads the damaged copies. The scrub finds them, and the copy that cannot be repaired moves.
ash founds a mesh
bay joins ash as a voter
cob joins ash as a voter
ash pins a large file with 2 copies and waits
a pack of large blocks of ash is gone
ash pins a large file with 2 copies and waits
a pack of large blocks of ash lies on a bad sector
