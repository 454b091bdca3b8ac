# The motion needs the votes of two of the leaving cell's three validators, but its operator types only one command.
ash founds a mesh
bay joins ash as a new operator
cob joins bay as a voter
dew joins bay as a voter
the faults end, and the operators follow the advice
the operator of cob leaves
