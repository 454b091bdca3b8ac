; Edits the user's PATH. A string of NSIS has at most 1024 characters and would cut a longer PATH short, so the value
; stays in a buffer.

!define PATH_BYTES 65536
!define PATH_BUFFER_BYTES 70000
!define REG_EXPAND_SZ 2
!define ERROR_FILE_NOT_FOUND 2

; Adds DIRECTORY to the end of the PATH if WANTED is 1, and removes it if WANTED is 0. Everything else stays as it is.
; $0 is 0 afterwards, or the error of Windows.
!macro SetOnPath DIRECTORY WANTED
  ; The buffer $1 holds ";PATH;", so that every entry has a separator on both sides. $2 points to the PATH in it.
  System::Alloc ${PATH_BUFFER_BYTES}
  Pop $1
  System::Call 'kernel32::lstrcpyW(p r1, w ";")'
  IntPtrOp $2 $1 + 2
  StrCpy $7 "${DIRECTORY}"
  StrCpy $8 ";$7;"
  System::Call 'advapi32::RegCreateKeyW(p 0xFFFFFFFF80000001, w "Environment", *p .r3) i .r0'
  System::Call 'advapi32::RegQueryValueExW(p r3, w "Path", p 0, *i .r4, p r2, *i ${PATH_BYTES}) i .r0'
  ${If} $0 = ${ERROR_FILE_NOT_FOUND}
    StrCpy $0 0
    StrCpy $4 ${REG_EXPAND_SZ}
  ${EndIf}
  ${If} $0 = 0
    System::Call 'kernel32::lstrlenW(p r2) i .r6'
    ${If} $6 > 0
      System::Call 'kernel32::lstrcatW(p r1, w ";")'
    ${EndIf}
    System::Call 'shlwapi::StrStrIW(p r1, w r8) p .r5'
    !if ${WANTED} = 1
      ${If} $5 P= 0
        System::Call 'kernel32::lstrcatW(p r1, w r7)'
        System::Call 'kernel32::lstrcatW(p r1, w ";")'
      ${EndIf}
    !else
      ${If} $5 P<> 0
        ; The rest of the PATH moves to the place of the entry.
        StrLen $6 ";$7"
        IntOp $6 $6 * 2
        IntPtrOp $6 $5 + $6
        System::Call 'kernel32::lstrlenW(p r6) i .r9'
        IntOp $9 $9 * 2
        IntOp $9 $9 + 2
        System::Call 'kernel32::RtlMoveMemory(p r5, p r6, p r9)'
      ${EndIf}
    !endif
    ; The last separator becomes the end of the string.
    System::Call 'kernel32::lstrlenW(p r2) i .r6'
    ${If} $6 = 0
      DeleteRegValue HKCU "Environment" "Path"
    ${Else}
      IntOp $6 $6 * 2
      IntPtrOp $5 $1 + $6
      System::Call '*$5(&i2 0)'
      System::Call 'advapi32::RegSetValueExW(p r3, w "Path", i 0, i r4, p r2, i r6) i .r0'
    ${EndIf}
    SendMessage ${HWND_BROADCAST} ${WM_SETTINGCHANGE} 0 "STR:Environment" /TIMEOUT=5000
  ${EndIf}
  System::Call 'advapi32::RegCloseKey(p r3)'
  System::Free $1
!macroend
