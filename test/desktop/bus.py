"""Makes one D-Bus call for each line of JSON on its input, and prints the answer, or null after an error."""
import json
import sys

import dbus

buses = {}
for line in sys.stdin:
    address, owner, path, interface, method, signature, *args = json.loads(line)
    if address not in buses:
        buses[address] = dbus.bus.BusConnection(address)
    try:
        answer = buses[address].call_blocking(owner, path, interface, method, signature, args, timeout=3)
    except dbus.DBusException:
        answer = None
    print(json.dumps(answer), flush=True)
