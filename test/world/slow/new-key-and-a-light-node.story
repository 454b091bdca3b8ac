# The backup has a revoked key, and the light node that knows this cannot be dialled. It needs the line of the new key.
seed 1
ash founds a mesh
bay joins ash as a voter
cob joins ash as a light
ash makes a backup
bay reports ash as stolen
ash is recovered by mistake
all voters around bay are lost
