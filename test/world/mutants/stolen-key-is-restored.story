# The backup had the stolen key, and no command led to another one.
seed 1
ash founds a mesh
bay joins ash as a light
ash writes a key
ash makes a backup
the only full node ash is stolen, and its backup is restored on cob
