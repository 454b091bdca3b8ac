# The loss of a successor that waits for the hand-over costs the only node no quorum, copy or token.
ash founds a mesh
ash creates a token for a year
ash pins a small file with 1 copies and waits
ash adds a folder
ash saves an album of 2 files
3 s pass
the drive of ash is not mounted for 60 s, and within 1000 ms
ash is replaced by bay, which is lost while it waits for the hand-over
ash collects garbage
