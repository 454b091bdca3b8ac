# With the planted fault, a node that joins after the first epochs were pruned never follows the chain.
program aged
ash founds a mesh
bay joins ash as a light
120 s pass
cob joins ash as a light
