# The import refused a pin that wanted more copies than the recovered cell had members.
seed 1
ash founds a mesh
bay joins ash as a voter
cob joins ash as a sleeper
cob is switched off
ash pins a large file with 3 copies and goes on
bay is switched off
ash is lost with its disk
cob recovers its cell
