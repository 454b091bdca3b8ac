# One damaged store cost more pins than the operator could remove one at a time.
seed 1
ash founds a mesh
ash receives 5 readings of heat
ash receives 5 readings of rooms
ash receives 5 readings of noise
ash erases readings of ash
ash hands in its readings
ash adds a folder
ash saves an album of 3 files
ash takes a snapshot
ash seals its memory
ash pins a small file with 1 copies and waits
ash crashes, and a file of blocks/index is deleted
bay joins ash as a voter
the faults end, and the operators follow the advice
ash receives 5 readings of heat
ash takes a snapshot
ash leaves
70 s pass
