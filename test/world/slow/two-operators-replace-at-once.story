# Each old machine had a quarter of the power for one more epoch, and both were revoked in it.
seed 446302607
ash founds a mesh
bay joins ash as a new operator
cob joins ash as a sleeper
ash makes a backup
cob and ash are cut off together
ash is replaced by dew, which is lost once it votes, and within 3830 ms
ash is cut off, and within 88 ms
bay is replaced by elm
bay writes a key
cob is replaced by fir
