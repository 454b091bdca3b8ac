# With the planted fault, a name gives up its old version although its keeper has no room for the new one.
ash founds a mesh
bay joins ash as a new operator
ash publishes a data set with a copy at bay
bay limits its tenant ash
ash publishes a new version
20 s pass
