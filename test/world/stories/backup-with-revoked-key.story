# The only backup is from before a replacement, so the restored node needs a new key for its cell, its pins and its folder.
ash founds a mesh
bay joins ash as a new operator
ash pins a small file with 1 copies and waits
ash adds a folder
ash saves an album of 2 files
10 s pass
ash makes a backup
ash is replaced by cob
cob is lost with its disk
