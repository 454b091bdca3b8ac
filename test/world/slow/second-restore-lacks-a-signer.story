# Both restores of one backup make generation 1, and the chain names a signer that only the first one knew.
seed 1
ash founds a mesh
bay joins ash as a new operator
ash makes a backup
ash is taken back to its backup
the faults end, and the operators follow the advice
cob joins ash as a voter
20 s pass
all voters around ash are lost
