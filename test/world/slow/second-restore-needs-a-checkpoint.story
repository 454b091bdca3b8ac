# The second restore asks for a generation that the chain already has, and its epochs are beyond the trusting period.
# The others had nothing to accept, and the restored node did not say that it needs a checkpoint.
seed 455269942
ash founds a mesh
bay joins ash as a new operator
cob joins ash as a new operator
dew joins ash as a voter
elm joins ash as a light
ash makes a backup
ash freezes for 1 s, and within 32 ms
bay churns through tokens
bay keeps a key for 5 days
bay freezes for 63 s
cob sleeps for 40 days
cob freezes for 18 s, and within 4 ms
ash is taken back to its backup, and within 1116 ms
the voters around ash are lost, and a restore on fir is killed at call 5 and repeated, and within 1303 ms
the faults end, and the operators follow the advice
gum joins fir as a voter
the cell of elm sleeps for 114 days, and within 15 ms
the voters around gum are lost, and a restore on hop is killed at call 1 and repeated
hop makes a backup, and within 74 ms
hop freezes for 7 s, and within 20 ms
