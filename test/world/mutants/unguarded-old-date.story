# With the planted fault, a node trusts the old date with which its machine boots.
ash founds a mesh
ash boots with a date 400 days back
