# No node has the epoch that gave bay its seat, so bay asks for the seat again.
seed 1
ash founds a mesh
bay joins ash as a new operator
ash makes a backup
bay makes a backup
ash asks for 2 epochs
ash crashes, and a file of mesh/chain is zeroed
bay crashes, and a file of mesh/chain is zeroed
