# A light node whose inviter a restored cell had revoked was only told to connect again.
seed 446302471
ash founds a mesh
bay joins ash as a sleeper
cob joins ash as a light
ash makes a backup
ash is replaced by dew
cob is switched off, and within 11 ms
cob is lost with its disk
bay writes 3 keys in a row, and within 179 ms
dew reports bay as stolen, and within 698 ms
dew deletes a key, and within 85 ms
bay writes a key, and within 54 ms
dew is lost with its disk
ash is recovered by mistake, and within 79 ms
bay makes a backup, and within 72 ms
the faults end, and the operators follow the advice
elm joins bay as a light
all voters around bay are lost, and within 53 ms
the voters around elm are lost, and a restore on fir is killed at call 5 and repeated, and within 1362 ms
fir makes a backup, and within 23 ms
all voters around fir are lost
