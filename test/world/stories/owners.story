# Each owner types one command for each decision, however many validators it has.
ash founds a mesh
bay is invited by ash as an operator
cob joins bay as a voter
dew is invited by ash as an operator
a motion of cob is defeated
ash withdraws a motion
elm is invited by ash as an operator without a vote
