# The recovered cell lacked the host's version, and no owner could merge it. Its doctor blamed the host.
seed 446302864
program aged
ash founds a mesh
bay joins ash as a new operator
cob joins ash as a new operator
dew joins ash as a new operator
elm joins ash as a voter
fir joins ash as a voter
gum joins ash as a light
ash adds a folder
ash has the folder hosted by bay, and within 11 ms
fir is stolen and admits hop as a full node, until elm reports it
cob writes a key
gum finds its block files read-only, and within 73 ms
ash is replaced by ivy, which is cancelled before it runs
ash shares the folder with cob as reader, and within 57 ms
ash saves plans/trip
the faults end, and the operators follow the advice
ivy is switched off
all devices save work/report, and within 27 ms
elm is stolen and admits jay as a light node, until ash reports it, and within 12278 ms
all voters around ivy are lost
