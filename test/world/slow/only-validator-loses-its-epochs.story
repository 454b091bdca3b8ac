# The only validator began again at the genesis, and signed other epochs at the same heights without a visible break.
ash founds a mesh
bay joins ash as a light
ash makes a backup
ash asks for 3 epochs
ash crashes, and a file of mesh/chain is zeroed
