# Versions keep their order and their content through a wrong clock, a collection and a power cut.
ash founds a mesh
bay joins ash as a voter
ash adds a version of a file
the clock of bay leaps 20 seconds back
bay adds a version of a file, and within 5 ms
ash adds a version of a file
bay reverts a name
ash drops an old version
ash sets a name
bay sets a name
ash sets a name
bay keeps two versions of a name
ash collects garbage
the cell of ash loses power
