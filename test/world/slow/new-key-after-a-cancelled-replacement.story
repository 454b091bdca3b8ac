# The last member had a revoked key, and `recover` had cancelled its replacement. The simulated operator still took it for
# a node that may be out, and so did not give it the new key that it was advised to take.
seed 1
ash founds a mesh
bay joins ash as a sleeper
cob joins ash as a light
ash makes a backup
ash is lost with its disk
the faults end, and the operators follow the advice
the voters around bay are lost, and a restore on elm is killed at call 3 and repeated
elm is replaced by fir, and within 2031 ms
fir is lost with its disk
