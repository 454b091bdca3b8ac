# The power cut took the note of what was synced, so ash forgot bay unnoticed and led the cell alone.
seed 1
ash founds a mesh
bay joins ash as a voter
ash crashes, and a file of cell/log is cut
