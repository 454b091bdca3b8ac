# The other operator could not fetch the request behind the words, because a node with a new key counts as limited.
seed 25619558
ash founds a mesh
bay joins ash as a new operator
cob joins ash as a witness
ash makes a backup
the only full node ash is stolen, and its backup is restored on dew
