# A node once took the empty mount point of a late drive for a new store.
ash founds a mesh
ash pins a large file with 1 copies and waits
ash boots before the drive that is mounted at blocks
ash boots before the drive that is linked at cell
ash boots before the drive that is mounted at db
