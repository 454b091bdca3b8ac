# A thief admits a node before the revocation, so only the cell's word tells it from the sensor.
ash founds a mesh
bay joins ash as a new operator
cob joins ash as a sleeper
dew joins ash as a light
ash is stolen and admits elm as a light node, until cob reports it
