# A relay that knew of a second operator must follow its restored cell when that operator is gone for good.
seed 1
ash founds a mesh
bay joins ash as a relay
ash makes a backup
cob joins ash as a new operator
30 s pass
the operator of cob is gone for good
bay is switched off
the voters around ash are lost, and a restore on dew is killed at call 3 and repeated
