# With the planted fault, a validator forgets its operator's request when it skips to the last epoch of the halted chain.
program aged
ash founds a mesh
bay joins ash as a new operator
cob joins ash as a new operator
dew joins ash as a new operator
ash asks for 2 epochs
dew is switched off
ash asks for 10 epochs
the operator of bay is gone for good
the operator of cob is gone for good
60 s pass
ash never passes on the vote extensions of its newest epoch
dew is switched on
5 s pass
dew runs chain recover without the operators that are gone
ash runs chain recover without the operators that are gone
dew must get a new epoch that ash asks for
