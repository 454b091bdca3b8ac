# The host had the access lists of a lost successor, which the restored owner could never merge.
seed 1
ash founds a mesh
bay joins ash as a new operator
ash adds a folder
ash has the folder hosted by bay
ash makes a backup
ash is replaced by cob
the faults end, and the operators follow the advice
cob saves notes
10 s pass
all voters around cob are lost
the faults end, and the operators follow the advice
70 s pass
