# `doctor` repeated `time reset`, which cannot take back the time of a shared chain.
seed 1
ash founds a mesh
bay joins ash as a new operator
the clock of ash leaps 200 minutes ahead
the clock of bay leaps 300 minutes ahead
ash asks for 2 epochs
