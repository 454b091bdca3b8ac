# The only other operator joined after a recovery that the backup lacks, so only its checkpoint leads to its epochs.
ash founds a mesh
bay joins ash as a new operator
ash makes a backup
the operator of bay is gone for good
the faults end, and the operators follow the advice
cob joins ash as a new operator
ash is lost with its disk
