# The old member could never hand in its backlog, and the replacement named no way out.
seed 446302923
ash founds a mesh
bay joins ash as a light
ash receives 12 readings of heat
ash erases readings of ash, and within 63 ms
ash crashes, and a file of blocks/index is cut
ash is replaced by cob
cob writes a key, and within 20 ms
ash collects garbage, and within 45 ms
ash crashes, and a file of cell/blocks is zeroed
ash pins a large file with 2 copies and goes on, and within 72 ms
bay crashes, and a file of db is flipped, and within 3 ms
ash removes a signal
the cell of ash loses power
ash loses power at call 339, and within 64 ms
