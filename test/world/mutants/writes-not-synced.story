# With the planted fault, no database waits for the disk.
ash founds a mesh
ash writes 5 keys in a row
the cell of ash loses power
