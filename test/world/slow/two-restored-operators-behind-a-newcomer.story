# No survivor had the recovery from before the third operator joined. The second restored operator did not take the newcomer's
# checkpoint, because the first was present, and that one could prove nothing either.
seed 446302708
program aged
ash founds a mesh
bay joins ash as a new operator
ash makes a backup
ash adds a folder
ash saves work/report, and within 47 ms
ash writes a key
bay takes a snapshot, and within 22 ms
all voters around ash are lost, and within 20 ms
bay makes a backup, and within 80 ms
bay is lost with its disk, and within 73 ms
the faults end, and the operators follow the advice
spare-2 adds a folder, and within 23 ms
spare-2 is lost with its disk, and within 71 ms
spare-1 seals its memory
all voters around spare-1 are lost, and within 35 ms
the faults end, and the operators follow the advice
cob joins spare-3 as a new operator
spare-3 deletes a key
the voters around spare-3 are lost, and a restore on dew is killed at call 258 and repeated, and within 171 ms
spare-4 is lost with its disk
