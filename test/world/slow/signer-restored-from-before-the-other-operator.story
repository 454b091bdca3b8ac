# The restored node still has a signer's key, and continues the chain from before the other operator joined.
ash founds a mesh
ash makes a backup
bay joins ash as a new operator
30 s pass
ash is lost with its disk
