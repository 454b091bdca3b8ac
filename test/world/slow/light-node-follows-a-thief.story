# A light node had followed the chain of a thief. When the real chain grew longer, the node banned its own cell.
seed 1
ash founds a mesh
bay joins ash as a sleeper
ash lets bay invite
cob joins bay as a light
bay is stolen and admits elm as a light node, until ash reports it, and within 100 ms
ash freezes for 40 s
5 s pass
ash asks for 12 epochs
ash asks for 12 epochs
