# Two restored operators accepted each other's lines again and again, and that command never named the absent third.
seed 1
ash founds a mesh
bay joins ash as a new operator
cob joins ash as a new operator
ash makes a backup
cob makes a backup
the operator of bay is gone for good
all voters around cob are lost
ash is taken back to its backup
