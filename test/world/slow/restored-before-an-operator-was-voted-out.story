# A restored node lacked the epoch that removed an operator. Its terms differed, and nothing said that it must catch up.
seed 446302982
ash founds a mesh
bay joins ash as a new operator
cob joins ash as a new operator
dew joins ash as a new operator
elm joins ash as a voter
fir joins ash as a voter
ash makes a backup
all are off for 9 days, and ash returns first, and within 72 ms
the cell of fir sleeps for 10 days
elm crashes, and a file of blocks/index is zeroed, and within 24 ms
the operator of bay is voted out
elm crashes, and a file of cell/blocks is cut
the cell of elm sleeps for 32 days, and within 90 ms
fir crashes, and a file of mesh/wal is deleted, and within 10 ms
gum joins ash as a new operator, and within 505 ms
the faults end, and the operators follow the advice
ash crashes, and a file of cell/state is zeroed
the operator of cob is voted out
the cell of elm sleeps for 15 days, and within 27 ms
all voters around fir are lost
