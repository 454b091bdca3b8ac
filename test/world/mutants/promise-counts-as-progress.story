# With the planted fault, a liar keeps offering a validator an epoch that it cannot take, so it never skips to the others.
program aged
ash founds a mesh
bay joins ash as a new operator
cob joins ash as a new operator
dew joins ash as a new operator
ash asks for 2 epochs
dew is switched off
ash asks for 2 epochs
cob hides all later epochs
cob strips the vote extensions from its epochs
ash asks for 10 epochs
nothing gets from ash to dew
nothing gets from bay to dew
dew is switched on
10 s pass
the network is mended
dew must get a new epoch that ash asks for
