# Two devices edit a folder through conflicts, a power cut, a missing drive and changes of access, and lose no file.
ash founds a mesh
bay joins ash as a light
ash adds a folder
ash shares the folder with bay as writer
bay syncs the folder
all devices save notes
3 s pass
bay syncs the folder
bay settles a conflict and keeps both
ash saves an album of 3 files
bay loses power at call 60
the drive of ash is not mounted for 3 s
bay moves the top of path 1
bay holds only work for 2 s
ash deletes the file of path 2
bay pauses the folder for 1 s
ash restores version 2 of the folder
bay restores a file from the trash and empties it
ash issues and revokes a recovery key
ash turns symbolic links on
bay leaves the folder for 1 s
ash unshares the device bay
bay saves plans/trip
