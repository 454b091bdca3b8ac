# Two nodes that reached only each other were not told how to find their restored cell.
seed 1
ash founds a mesh
ash makes a backup
dew joins ash as a relay
elm joins ash as a light
30 s pass
all voters around ash are lost
