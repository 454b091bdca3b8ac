# The desktop had never seen a pin of the laptop, and its export asked to repeat a removal of that pin.
seed 1
ash founds a mesh
bay joins ash as a sleeper
bay makes a backup
ash is switched off
bay is taken back to its backup
bay pins a small file with 1 copies and waits
bay makes a backup
bay is taken back to its backup
bay is switched off
ash is switched on
ash writes a key
