# Nobody tells the cell that its sleeper is lost, so the pin keeps one readable copy, and `doctor` names it as the only one.
seed 1
ash founds a mesh
bay joins ash as a sleeper
ash pins a large file with 2 copies and waits
bay is lost with its disk
