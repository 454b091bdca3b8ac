# The only member that may invite is a sleeper, and is lost.
seed 446302483
ash founds a mesh
bay joins ash as a new operator
cob joins ash as a voter
dew joins ash as a sleeper
elm joins ash as a light
ash makes a backup
cob makes ash a sleeper
dew is switched off
dew is lost with its disk
elm writes 5 keys in a row
ash recovers its cell, and within 4363 ms
ash is lost with its disk, and within 79 ms
bay is replaced by fir, which crashes once it is a member, and within 3898 ms
cob is replaced by gum, and within 3083 ms
cob makes a backup, and within 56 ms
