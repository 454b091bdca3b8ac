# Tokens work on full and light nodes until they are revoked, expire or are voided by a restore.
ash founds a mesh
bay joins ash as a light
ash creates a token for a year
ash creates a token for a day
ash creates a token for a minute
programs use their tokens at bay
ash makes a backup
ash revokes a token
ash loses power at call 1
60 s pass
programs use their tokens at ash
the faults end, and the operators follow the advice
ash is taken back to its backup
