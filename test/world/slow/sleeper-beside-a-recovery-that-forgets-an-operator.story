# A sleeper left the chain of two operators for a recovery that its cell had made from an older backup.
seed 446302424
program aged
ash founds a mesh
bay joins ash as a sleeper
ash makes a backup
ash is taken back to its backup, and within 338 ms
bay is switched off
ash writes a key
ash makes a backup
the clock of ash leaps 32 minutes back
ash adds a folder, and within 34 ms
ash boots with a date 48 days ahead, and within 17 ms
the clock of ash leaps 2 minutes ahead
the clock of ash leaps 371 days ahead
ash makes a backup, and within 64 ms
the voters around ash are lost, and a restore on cob is killed at call 3 and repeated
the faults end, and the operators follow the advice
dew joins cob as a new operator
cob boots with a date 2557 days back, and within 78 ms
the voters around cob are lost, and a restore on elm is killed at call 361 and repeated
bay boots with a date 6285 days ahead, and within 67 ms
dew writes 10 keys in a row
