# With the planted fault, the node begins a new block store in the mount point, and acknowledges a pin into it.
ash founds a mesh
ash boots before the drive that is mounted at blocks
