# The other operator must admit a sleeper whose inviter was replaced.
ash founds a mesh
bay joins ash as a new operator
cob joins ash as a sleeper
cob is switched off
ash is replaced by dew
dew is lost with its disk
