# Two histories of a cell each recovered the chain at the same height, and dew banned cob for its epochs.
# Without that ban, cob banned dew for the grafts that dew sent after its restart.
seed 1
ash founds a mesh
bay joins ash as a new operator
cob joins ash as a sleeper
dew joins ash as a sleeper
ash makes a backup
the operator of bay is gone for good
dew runs chain recover without the operators that are gone
cob is switched off
dew is switched off
ash pins a small file with 3 copies and goes on
ash pins a large file with 1 copies and goes on, and within 35 ms
ash creates a token for a year, and within 86 ms
ash pins a large file with 3 copies and goes on, and within 71 ms
ash pins a file into a pack with 1 copies
ash collects garbage, and within 67 ms
all voters around ash are lost
cob recovers its cell, and within 7904 ms
cob asks for 4 epochs, and within 4836 ms
the link from cob to dew takes 50 ms and carries 21 kB a second, and within 75 ms
nothing gets from cob to dew
