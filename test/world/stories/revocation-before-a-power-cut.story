# A node that loses power just after a revocation, and then finds no quorum, still refuses the token.
ash founds a mesh
bay joins ash as a voter
ash creates a token for a year
40 s pass
ash revokes a token
bay is cut off
the cell of ash loses power
programs use their tokens at ash
programs use their tokens at bay
