# The successor is lost after it has revoked the only other member, which then needs a new key.
seed 446302480
program aged
ash founds a mesh
bay joins ash as a new operator
cob joins ash as a voter
cob leaves
1 s pass
bay makes a backup, and within 21 ms
ash is switched off, and within 86 ms
bay writes a key, and within 47 ms
bay is lost with its disk
cob is recovered by mistake, and within 51 ms
ash is switched on, and within 76 ms
66 s pass
the faults end, and the operators follow the advice
ash is replaced by dew, and within 4501 ms
dew is switched off, and within 16 ms
dew writes 8 keys in a row
dew is lost with its disk, and within 50 ms
spare-1 is taken back to its backup, and within 135 ms
spare-1 is lost with its disk
ash makes a backup, and within 16 ms
