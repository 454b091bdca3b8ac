# Owners without a vote have no validator to ask. They still know whom the chain waits for, and read each other.
ash founds a mesh
bay is invited by ash as an operator without a vote
cob is invited by ash as an operator without a vote
dew joins bay as a light
cob publishes a bulletin
dew must read the newest bulletin of cob
ash is switched off
bay must know that the chain waits for ash
dew must know that the chain waits for ash
cob is switched off
cob is switched on
cob must know that the chain waits for ash
cob publishes a bulletin
dew must read the newest bulletin of cob
