# The restored record of the folder named an earlier marker, and the status named no command.
seed 1
ash founds a mesh
ash adds a folder
ash makes a backup
ash leaves the folder for 1 s
ash crashes, and a file of db is deleted
ash is taken back to its backup
