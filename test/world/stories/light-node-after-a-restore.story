# A light node joined after the backup, through a node that the restored cell does not know. It is told to join again.
seed 25619614
ash founds a mesh
ash makes a backup
ash is lost with its disk
60 s pass
the faults end, and the operators follow the advice
bay joins spare-1 as a sleeper
all voters around spare-1 are lost
bay writes 9 keys in a row
bay recovers its cell
the faults end, and the operators follow the advice
cob joins bay as a light
the voters around bay are lost, and a restore on dew is killed at call 4 and repeated
