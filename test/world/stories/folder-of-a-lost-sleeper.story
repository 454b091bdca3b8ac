# The only device of a folder and its other copy are lost. The advice removes the sleeper, and then ends the pins.
seed 25619599
ash founds a mesh
bay joins ash as a sleeper
bay adds a folder
bay is lost with its disk
ash crashes, and a file of blocks/index is zeroed
