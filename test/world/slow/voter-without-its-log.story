# `recover` counted a voter that had lost its log towards the quorum, and so waited for ever.
seed 1
ash founds a mesh
bay joins ash as a voter
ash crashes, and a file of cell/log is zeroed
