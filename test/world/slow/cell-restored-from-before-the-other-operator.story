# The restored signer gave up the chain that it had continued alone, and then fetched it again from its own sleeper.
seed 1
ash founds a mesh
ash makes a backup
bay joins ash as a new operator
30 s pass
bay is switched off
the voters around ash are lost, and a restore on cob is killed at call 3 and repeated
60 s pass
dew joins cob as a sleeper
elm joins cob as a light
