# The only member was lost before its successor had the cell's state, and `doctor` there named no way out.
seed 1
ash founds a mesh
ash makes a backup
ash is replaced by bay, which crashes once it is a member, and within 344 ms
ash is lost with its disk
