# Three owners publish and read while each of them in turn is off, and the others restart, add a machine or restore a backup.
ash founds a mesh
bay is invited by ash as an operator
cob is invited by ash as an operator
ash publishes a bulletin
bay must read the newest bulletin of ash
cob is switched off
120 s pass
ash publishes a bulletin
bay must read the newest bulletin of ash
ash is switched off
ash is switched on
ash must know that the chain waits for cob
bay must read the newest bulletin of ash
dew joins bay as a light
dew must know that the chain waits for cob
ash publishes a bulletin
dew must read the newest bulletin of ash
cob is switched on
cob publishes a bulletin
cob makes a backup
ash is switched off
elm joins bay as a voter
elm must know that the chain waits for ash
elm publishes a bulletin
cob must read the newest bulletin of bay
cob publishes a bulletin
bay must read the newest bulletin of cob
dew must read the newest bulletin of cob
cob is taken back to its backup
dew is switched off
dew is switched on
20 s pass
bay reads the bulletins
dew reads the bulletins
the faults end, and the operators follow the advice
bay is switched off
elm is switched off
cob publishes a bulletin
ash must read the newest bulletin of cob
ash must know that the chain waits for bay
