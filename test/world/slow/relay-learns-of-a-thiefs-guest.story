# The relay had learned the entry of elm from the thief, who was the only signer, and believed it against the cell's word.
seed 79041694
ash founds a mesh
bay joins ash as a voter
cob joins ash as a voter
dew joins ash as a relay
ash boots before the drive that is linked at db
ash is stolen and admits elm as a full node, until bay reports it
