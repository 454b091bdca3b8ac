# One validator of four can neither hide a wrong clock or a dead machine, nor blame a good one.
ash founds a mesh
bay joins ash as a voter
cob joins ash as a voter
dew joins ash as a voter
the epochs must sign the clocks at ash
bay lies about all clocks
the clock of cob leaps 4 seconds ahead
the epochs must sign the clocks at ash
cob is switched off
the epochs must sign the clocks at dew
