# A power cut during a departure left the member drained, and doctor did not say why the cell could store nothing.
seed 1
ash founds a mesh
ash adds a folder
bay joins ash as a voter
ash leaves, and within 300 ms
the cell of ash loses power
the faults end, and the operators follow the advice
ash removes bay
ash saves notes
