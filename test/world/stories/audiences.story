# A cell reads what is shared with it until the share ends, also from a light node. A third cell reads nothing.
ash founds a mesh
bay joins ash as a new operator
cob joins ash as a new operator
dew joins ash as a light
ash adds a private file
dew shares two files with bay
bay tries the files of other cells
the faults end, and the operators follow the advice
ash ends its shares
