# With the planted fault, a node admits a key that its cell has revoked.
ash founds a mesh
bay joins ash as a light
ash removes bay
