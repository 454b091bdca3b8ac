# The only copy of a folder's history is lost, and its owner removes the pins as advised.
seed 446302862
ash founds a mesh
ash makes a backup
ash adds a folder
ash turns symbolic links on
ash crashes, and a file of db is zeroed
the clock of ash leaps 3 seconds back, and within 81 ms
ash saves an album of 3 files
ash crashes, and a file of memory is flipped
ash moves the top of path 5, and within 63 ms
ash crashes, and a file of mesh/wal is deleted, and within 26 ms
ash saves plans/trip, and within 39 ms
the clock of ash leaps 4 seconds ahead, and within 57 ms
the faults end, and the operators follow the advice
ash pins a large file with 1 copies and waits
ash restores version 2 of the folder
ash renames ash to bay, and within 85 ms
cob joins ash as a witness, and within 333 ms
ash crashes, and a file of blocks/index is flipped
cob boots with a date 46 days ahead, and within 65 ms
a large block of ash is zeroed, and within 30 ms
