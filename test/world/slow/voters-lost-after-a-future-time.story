# `recover` planned a reset of the time, which needs a leader, and so it never recovered the cell.
seed 446303033
ash founds a mesh
cob joins ash as a sleeper
the clock of ash leaps 4 days ahead
ash writes a key
all voters around cob are lost
