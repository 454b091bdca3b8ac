#!/bin/bash
# Becomes a Windows program, with the same process id, so that a test can pause or kill it. Arguments that name
# something on drive C are translated. machine.ts sets the variables.
drive=$WINEPREFIX/drive_c
args=()
for arg; do
  [[ $arg == "$drive"/* ]] && arg=C:${arg#"$drive"} && arg=${arg//\//\\}
  args+=("$arg")
done
# Node for Windows cannot use the pipes of Linux, so its streams are files.
streams=$(mktemp -d -p "$WINEPREFIX/streams")
cat >"$streams/in"
touch "$streams/out" "$streams/err"
tail --pid=$$ -s 0.05 -c +1 -f "$streams/out" &
tail --pid=$$ -s 0.05 -c +1 -f "$streams/err" >&2 &
exec chroot "$WINE_ROOT" env -u TMPDIR -C "$drive" /usr/lib/wine/wine64 "${args[@]}" <"$streams/in" >>"$streams/out" 2>>"$streams/err"
