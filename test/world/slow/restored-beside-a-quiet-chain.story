# The restored signer left the next epoch to the other three operators, and nobody asked their quiet chain for it.
ash founds a mesh
bay joins ash as a new operator
cob joins ash as a new operator
dew joins ash as a new operator
5 s pass
ash makes a backup
ash is lost with its disk
