# Readings outlive a power cut and their site, and an erasure reaches the backlog of a site that is away.
ash founds a mesh
bay joins ash as a light
ash imports 6 readings of heat
ash erases readings of ash
ash corrects an erased reading
ash removes a signal
bay receives 8 readings of rooms
bay loses power at call 1
bay receives 8 readings of rooms
bay is switched off
ash erases readings of bay
bay is switched on
bay hands in its readings
bay is lost with its disk
