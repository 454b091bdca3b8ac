# With the planted fault, a file that is deleted while the clock is unconfirmed leaves the history at once.
ash founds a mesh
ash adds a folder
ash syncs the folder
2 days pass
20 s pass
2 days pass
all are off for 365 days, and ash returns first
ash syncs the folder
ash deletes the file of path 1
ash syncs the folder
