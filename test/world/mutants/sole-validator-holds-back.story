# With the planted fault, a restored sole validator holds back its peer's last epoch, and decides another of that height.
ash founds a mesh
bay joins ash as a witness
ash copies its epochs and votes
ash asks for 3 epochs
10 s pass
ash is switched off
bay never passes on the vote extensions of its newest epoch
ash goes back to its copy of the epochs and votes
ash is switched on
ash asks for 2 epochs
bay is lost with its disk
