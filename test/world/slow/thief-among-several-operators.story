# A light node found its way back from the chain of a thief only if that chain had a single operator.
# And `recover --stolen` went on to trust the recovery of the node that it had just revoked.
seed 1
ash founds a mesh
dew joins ash as a new operator
bay joins ash as a sleeper
ash lets bay invite
cob joins bay as a light
dew is switched off
bay is stolen and admits elm as a light node, until ash reports it, and within 100 ms
ash freezes for 60 s, and within 100 ms
the thief of bay leads cob onto a chain with an operator of its own
