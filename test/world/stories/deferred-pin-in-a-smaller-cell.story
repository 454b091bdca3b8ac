# A pin waited for the cell, which was then recovered with too few members for it. `doctor` only said to wait for the cell.
seed 1
ash founds a mesh
bay joins ash as a sleeper
ash is cut off
bay pins a small file with 2 copies and goes on
all voters around ash are lost
