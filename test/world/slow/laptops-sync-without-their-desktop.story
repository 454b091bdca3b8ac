# Two laptops edit in turn and at once while the desktop is off, and one loses its power in the middle of it.
ash founds a mesh
bay joins ash as a sleeper
cob joins ash as a light
ash adds a folder
ash shares the folder with bay as writer
ash shares the folder with cob as writer
the faults end, and the operators follow the advice
bay and cob edit notes in turn 3 times while the home cell is off
the faults end, and the operators follow the advice
ash is switched off
30 s pass
bay saves an album of 3 files
cob loses power at call 60
cob saves plans/trip
5 s pass
all devices save notes
bay deletes the top of path 1
5 s pass
