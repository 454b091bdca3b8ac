# Two sleepers return together, and know nobody who has admitted the only voter.
ash founds a mesh
bay joins ash as a sleeper
cob joins ash as a sleeper
bay is switched off
cob is switched off
ash is replaced by dew
dew is replaced by elm
