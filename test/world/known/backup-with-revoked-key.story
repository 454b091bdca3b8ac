# The only backup is from before a replacement, so the other operator refuses its key.
ash founds a mesh
bay joins ash as a new operator
ash makes a backup
ash is replaced by cob
cob is lost with its disk
