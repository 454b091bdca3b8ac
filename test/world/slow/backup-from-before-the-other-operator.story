# The backup knows neither the other operator nor the generation that it has accepted since.
ash founds a mesh
ash makes a backup
bay joins ash as a new operator
cob joins ash as a sleeper
ash is lost with its disk
cob recovers its cell
30 s pass
cob is lost with its disk
