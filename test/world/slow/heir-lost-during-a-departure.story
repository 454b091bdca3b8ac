# The only other voter was lost during a departure, and recover refused the survivor as a node that had left.
seed 1
ash founds a mesh
bay joins ash as a voter
ash makes a backup
ash leaves, and within 900 ms
bay is lost with its disk
