# A mesh passes its limits and a light node sleeps for weeks. Things expire at their time, and no sooner.
program aged
ash founds a mesh
bay joins ash as a light
ash keeps a pin for 10 days
ash keeps a key for 10 days
bay keeps a pin for 60 days
bay keeps a key for 60 days
bay receives 4 readings of noise
ash churns through tokens
ash churns through registers
ash churns through spaces
ash churns through schemas
the faults end, and the operators follow the advice
bay sleeps for 24 days
all are off for 20 days, and bay returns first
