# A light node kept a peer's false height for as long as the chain was quiet.
seed 446302391
ash founds a mesh
bay joins ash as a new operator
cob joins ash as a new operator
dew joins ash as a sleeper
elm joins ash as a sleeper
fir joins ash as a light
ash makes a backup
ash seals its memory, and within 78 ms
fir writes 3 keys in a row, and within 588 ms
fir writes a key
elm takes a snapshot, and within 2 ms
ash claims to have pruned its epochs, and within 60 ms
ash writes 4 keys in a row, and within 15 ms
ash takes a snapshot, and within 63 ms
cob pins a file with a copy at ash
ash keeps its next precommit to itself, and falls silent, and within 20 ms
ash takes a snapshot, and within 4 ms
dew takes a snapshot, and within 27 ms
ash promises epochs that do not exist, and within 38 ms
ash deletes a key
