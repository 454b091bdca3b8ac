# With the planted fault, a device takes an empty mount point for the deletion of all files.
ash founds a mesh
bay joins ash as a light
ash adds a folder
ash shares the folder with bay as writer
bay syncs the folder
the drive of bay is not mounted for 10 s, and within 5000 ms
bay is lost with its disk
