# The later recovery ends the earlier one, which has the work. Its node then cannot even rejoin.
ash founds a mesh
bay joins ash as a sleeper
cob joins ash as a sleeper
cob is switched off
ash is lost with its disk
bay recovers its cell
bay writes a key
bay is switched off
cob recovers its cell
