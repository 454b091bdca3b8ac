# A returning node voted, and then got its old stores back, so the healthy cell had no quorum.
seed 1
ash founds a mesh
bay joins ash as a voter
bay will be interrupted if it votes before its trial has ended
ash makes a backup
bay is switched off
ash is taken back to its backup
