# A dismissed tenant was only told to have the host list its tenants, which changes nothing.
seed 730654118
ash founds a mesh
bay joins ash as a new operator
bay pins a file with a copy at ash
ash dismisses its tenant bay
51 s pass
