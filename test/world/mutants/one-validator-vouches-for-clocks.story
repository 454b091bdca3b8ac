ash founds a mesh
bay joins ash as a voter
cob joins ash as a voter
dew joins ash as a voter
the epochs must sign the clocks at ash
bay lies about all clocks
cob is switched off
the epochs must sign the clocks at dew
