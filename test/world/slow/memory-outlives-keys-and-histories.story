# Memory stays readable through a replacement, and through a restore after which the node needs a new key.
ash founds a mesh
bay joins ash as a new operator
ash takes a snapshot
ash seals its memory
ash makes a backup
ash is replaced by cob
the faults end, and the operators follow the advice
cob is lost with its disk
the faults end, and the operators follow the advice
spare-1 must recall every snapshot
