# The chain had released a member when its removal was interrupted. It did not sign for ten minutes, and doctor was content.
seed 1
ash founds a mesh
bay joins ash as a voter
bay removes ash, and within 150 ms
the cell of ash loses power
