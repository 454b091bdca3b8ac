# With the planted fault, a node that joins after the first epochs were pruned never follows the chain.
program aged
ash founds a mesh
72 days pass
bay joins ash as a light
