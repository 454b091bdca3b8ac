# The next look at a copy waits on a clock that ignores days of sleep, so the tenant blames a sound host meanwhile.
seed 25619613
ash founds a mesh
bay joins ash as a sleeper
elm joins bay as a new operator
elm publishes a data set with a copy at ash
ash sleeps for 10 days
