# The cell pinned the lost versions again after each removal, and nothing said how to remove the folder.
seed 1
ash founds a mesh
bay joins ash as a light
bay adds a folder
bay syncs the folder
bay is lost with its disk
ash crashes, and a file of blocks/index is deleted
the faults end, and the operators follow the advice
70 s pass
