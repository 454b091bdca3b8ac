# A member is lost right after another has left, while the cell and the chain have only two.
ash founds a mesh
bay joins ash as a voter
cob joins ash as a voter
ash pins a large file with 2 copies and waits
ash writes 3 keys in a row
ash leaves
bay is lost with its disk
