# A keeper that has no room for a new version stays with the old one, and takes the newest when it has room.
ash founds a mesh
bay joins ash as a new operator
ash publishes a data set with a copy at bay
ash publishes a new version
bay limits its tenant ash
ash publishes a new version
ash publishes a new version
