# Every machine that bay knew had gone, and the cell ran on dew, which had no address of bay. The advice named
# `recover --lost` before the line of a new machine, so bay started a second generation beside a cell that worked.
seed 1
ash founds a mesh
bay joins ash as a sleeper
cob joins ash as a sleeper
bay is switched off
all voters around ash are lost
cob recovers its cell
cob is replaced by dew
