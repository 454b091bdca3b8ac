# The home cell of a folder leaves. An owner moves the folder, the other device follows, and no file is lost.
ash founds a mesh
bay joins ash as a new operator
cob joins ash as a light
bay adds a folder
bay shares the folder with ash as owner
bay shares the folder with cob as writer
cob syncs the folder
ash syncs the folder
the operator of bay leaves
cob saves plans/trip
ash moves the folder to its cell
cob saves notes
