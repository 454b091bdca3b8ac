# A restored node needed a checkpoint to catch up. Its recovery hid that, and each operator was told to remove the other.
seed 1
ash founds a mesh
bay joins ash as a new operator
cob joins ash as a sleeper
ash makes a backup
ash is stolen and admits elm as a full node, until cob reports it
the faults end, and the operators follow the advice
all are off for 120 days, and bay returns first
all voters around cob are lost
