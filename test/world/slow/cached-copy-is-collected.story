# The model took the copy that a backup had cached for one that the cell must keep.
seed 1
ash founds a mesh
ash pins a large file with 1 copies and waits
bay joins ash as a voter
bay makes a backup
a large block of ash is zeroed
bay collects garbage
