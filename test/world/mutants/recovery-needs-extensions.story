# With the planted fault, a member holds back the last epoch that is left, and the recovery waits for it for ever.
ash founds a mesh
bay joins ash as a voter
cob joins ash as a voter
ash asks for 3 epochs
bay is switched off
ash asks for 2 epochs
5 s pass
ash is lost with its disk
cob never passes on the vote extensions of its newest epoch
