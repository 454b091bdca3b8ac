# The leader had logged the request of cob to join when it lost its quorum, and its new generation left cob behind. cob
# asked again with the same log for ever, and `recover` said that the cell needs no recovery.
seed 1
ash founds a mesh
bay joins ash as a voter
cob joins ash as a voter, and within 170 ms
bay is lost with its disk
