# A tenant that has slept for days audits its copies at once, and does not blame a sound host.
seed 25619613
ash founds a mesh
bay joins ash as a sleeper
elm joins bay as a new operator
elm publishes a data set with a copy at ash
ash sleeps for 10 days
