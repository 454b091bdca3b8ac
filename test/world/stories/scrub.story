# Nobody reads the damaged copies. The scrub finds them, and their repairs go into a new pack.
ash founds a mesh
bay joins ash as a voter
cob joins ash as a voter
ash pins a large file with 2 copies and waits
ash is switched off
ash is switched on
ash pins a large file with 2 copies and waits
ash is switched off
ash is switched on
a pack of large blocks of ash is gone
a pack of large blocks of ash lies on a bad sector
