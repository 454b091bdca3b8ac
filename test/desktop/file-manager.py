"""Stands in for a file manager, and prints what it is asked to show."""
import dbus.service
from dbus.mainloop.glib import DBusGMainLoop
from gi.repository import GLib

NAME = "org.freedesktop.FileManager1"


class FileManager(dbus.service.Object):
    @dbus.service.method(NAME, in_signature="ass")
    def ShowItems(self, items, _startup):
        print(*items, flush=True)


name = dbus.service.BusName(NAME, dbus.SessionBus(mainloop=DBusGMainLoop()))
manager = FileManager(name, "/org/freedesktop/FileManager1")
print("ready", flush=True)
GLib.MainLoop().run()
