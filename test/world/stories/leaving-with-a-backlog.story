# A node that leaves hands in its readings first, because it cannot start again afterwards.
ash founds a mesh
bay joins ash as a voter
bay receives 4 readings of heat
3 s pass
bay receives 4 readings of heat
bay leaves
