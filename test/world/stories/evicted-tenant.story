# After a host had its copy back, the warning about the loss did not say why it stays.
seed 25619611
ash founds a mesh
bay joins ash as a new operator
ash publishes a data set with a copy at bay
the cell of ash loses power, and within 37 ms
bay evicts its tenant ash
