# Each of two joiners asked the other for the state of their lost cell.
seed 1
ash founds a mesh
ash makes a backup
cob joins ash as a sleeper, and within 20 ms
ash is replaced by bay, which crashes once it is a member, and within 344 ms
ash is lost with its disk
