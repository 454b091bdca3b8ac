# The old voter cannot learn from the chain that the restored node was accepted, so it needs a way to yield.
ash founds a mesh
bay joins ash as a new operator
cob joins ash as a sleeper
cob makes a backup
cob is taken back to its backup
