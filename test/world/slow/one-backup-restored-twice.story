# The key of the backup is revoked, and its only other operator is gone. A check took the new key for a split of the cell.
seed 1
ash founds a mesh
bay joins ash as a new operator
cob joins ash as a voter
ash makes a backup
the operator of bay is gone for good
all voters around ash are lost
the faults end, and the operators follow the advice
ivy joins spare-1 as a new operator
spare-1 is replaced by jay
jay is lost with its disk
