# With the planted fault, validators skip to an epoch that only a liar has decided, and nobody can build on it.
ash founds a mesh
bay joins ash as a new operator
cob joins ash as a new operator
dew joins ash as a new operator
ash asks for 2 epochs
dew is switched off
10 s pass
cob strips the vote extensions from its epochs
cob claims to have pruned its epochs
cob keeps its next precommit to itself, and falls silent
ash asks for 1 epochs
20 s pass
cob is switched off
dew is switched on
bay must get a new epoch that ash asks for
