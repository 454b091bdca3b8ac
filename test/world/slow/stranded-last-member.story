# A sleeper that had outlived the trusting period and its voters was told only what to do if they had been replaced.
seed 1
ash founds a mesh
cob joins ash as a voter
dew joins ash as a sleeper
dew is switched off
all voters around ash are lost
15 days pass
all are off for 12 days, and dew returns first
