# Doctor named the way out of a pin without content only between two attempts to fetch it.
seed 39524531
ash founds a mesh
bay joins ash as a voter
cob joins ash as a voter
dew joins ash as a light
ash writes a key, and within 38 ms
ash adds a folder, and within 23 ms
ash is killed at call 132
ash saves an album of 3 files
ash is lost with its disk
bay recovers its cell
