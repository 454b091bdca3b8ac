# Readings are erased while their site is frozen. The site wakes and reaches its cell, but its correction is dropped.
ash founds a mesh
bay joins ash as a light
bay receives 6 readings of rooms
bay hands in its readings
bay freezes for 90 s, and within 62000 ms
ash erases readings of bay
40 s pass
bay corrects an erased reading
