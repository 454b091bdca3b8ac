# Blackouts and wrong dates follow each other for years, and more often than a node remembers unconfirmed spans.
program aged
ash founds a mesh
bay joins ash as a new operator
all are off for 365 days, and ash returns first
ash keeps a pin for 30 days
the faults end, and the operators follow the advice
all are off for 365 days, and bay returns first
bay keeps a key for 30 days
the faults end, and the operators follow the advice
ash boots with a date 3650 days ahead
the faults end, and the operators follow the advice
ash boots with a date 9000 days back
