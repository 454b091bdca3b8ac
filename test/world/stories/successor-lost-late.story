# The successor is lost between the removal and the revocation, so the old member returns with its rights.
ash founds a mesh
bay joins ash as a voter
cob joins ash as a voter
ash pins a small file with 1 copies and waits
ash is replaced by dew, which is lost once the old member is out
