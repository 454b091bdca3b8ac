# Two sleepers each recover the cell. The one with the work yields, and its export brings the work over.
ash founds a mesh
bay joins ash as a sleeper
cob joins ash as a sleeper
cob is switched off
ash is lost with its disk
bay recovers its cell
bay writes a key
bay pins a small file with 1 copies and waits
bay is switched off
cob recovers its cell
