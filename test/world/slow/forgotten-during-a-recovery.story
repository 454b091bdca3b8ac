# A restored cell continued the chain without knowing of a new operator, whose own recovery then waited for it for ever.
seed 101102
ash founds a mesh
bay joins ash as a new operator
ash makes a backup
the operator of bay is gone for good
ash runs chain recover without the operators that are gone, and within 63 ms
ash runs chain recover without the operators that are gone
cob joins ash as a new operator, and within 1250 ms
ash pins a large file with 1 copies and waits
all voters around ash are lost, and within 14 ms
