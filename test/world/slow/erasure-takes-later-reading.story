# Readings are erased while their site is away. It must erase its backlog, and keep the corrections that it accepts later.
ash founds a mesh
bay joins ash as a light
bay receives 6 readings of rooms
bay hands in its readings
bay freezes for 90 s, and within 62000 ms
ash erases readings of bay
40 s pass
bay corrects an erased reading
bay hands in its readings
bay receives 6 readings of rooms
bay is switched off
ash erases readings of bay
ash is switched off
bay is switched on
bay imports a correction
ash is switched on
bay hands in its readings
# A fast clock does not save a reading, although it is right again when the site returns.
the clock of bay leaps 60 seconds ahead
bay receives 6 readings of rooms
bay is switched off
ash erases readings of bay
the clock of bay is set right
60 s pass
bay is switched on
