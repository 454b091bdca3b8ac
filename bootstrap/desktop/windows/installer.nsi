; Installs Kairos for one user, without the rights of an administrator. build.ts defines VERSION, FILES and OUTPUT.
; The node's keys and data and the user's folders lie elsewhere, and nothing here deletes them.

Target amd64-unicode
; Solid LZMA is smaller, but it builds slowly and unpacks everything into a temporary file first.
SetCompressor zlib
RequestExecutionLevel user
ManifestDPIAware true
Name "Kairos"
OutFile "${OUTPUT}"
BrandingText "Kairos ${VERSION}"

!include LogicLib.nsh
!include MUI2.nsh
!include WinVer.nsh
!include path.nsh

; The directory cannot be chosen, because an upgrade and the removal delete everything in it.
!define HOME "$LOCALAPPDATA\Programs\Kairos"
!define SHORTCUT "$SMPROGRAMS\Kairos.lnk"
!define LINK_KEY "Software\Classes\kairos"
!define REMOVAL_KEY "Software\Microsoft\Windows\CurrentVersion\Uninstall\Kairos"
!define OPEN '"${HOME}\node.exe" "${HOME}\controller.js"'
!define IN_USE "Kairos is still in use. Close every window and command of Kairos, and try again."
!define TRIES 40

!define MUI_ICON "${FILES}/kairos.ico"
!define MUI_UNICON "${FILES}/kairos.ico"
!define MUI_PAGE_HEADER_TEXT "Install Kairos"
!define MUI_PAGE_HEADER_SUBTEXT "Kairos keeps folders in sync between your computers and those of people you trust."
!define MUI_LICENSEPAGE_TEXT_TOP "Kairos is free software. You may use it under this licence or the Apache License 2.0."
!define MUI_LICENSEPAGE_TEXT_BOTTOM "Kairos is installed only for you, and runs in the background whenever you are logged on."
!define MUI_LICENSEPAGE_BUTTON "&Install"
!insertmacro MUI_PAGE_LICENSE "${FILES}/app/LICENSE-MIT"
!insertmacro MUI_PAGE_INSTFILES
!define MUI_FINISHPAGE_TEXT "Click the link of an invitation to join a mesh, or open Kairos from the Start menu."
!define MUI_FINISHPAGE_RUN
!define MUI_FINISHPAGE_RUN_TEXT "Open Kairos now"
!define MUI_FINISHPAGE_RUN_FUNCTION Open
!insertmacro MUI_PAGE_FINISH
!define MUI_UNCONFIRMPAGE_TEXT_TOP "Kairos will stop syncing and be removed. Your files and the keys of this computer stay."
!insertmacro MUI_UNPAGE_CONFIRM
!insertmacro MUI_UNPAGE_INSTFILES
!insertmacro MUI_LANGUAGE English

; Runs a command of the Kairos in DIRECTORY. $0 is its exit code afterwards, and $1 its output.
!macro Kairos DIRECTORY ARGUMENTS
  nsExec::ExecToStack '"${DIRECTORY}\node.exe" "${DIRECTORY}\app\node\bin.js" ${ARGUMENTS}'
  Pop $0
  Pop $1
!macroend

; Ends with exit code 2. A silent run has no window, so the text also goes to the standard error stream.
!macro Fail TEXT
  DetailPrint "${TEXT}"
  System::Call 'kernel32::GetStdHandle(i -12) p .r9'
  FileWrite $9 "${TEXT}$\r$\n"
  MessageBox MB_ICONSTOP "${TEXT}" /SD IDOK
  Abort
!macroend

; Repeats a command while it fails, because a process needs a moment to end and a virus scanner holds new files open.
; The error flag tells the result.
!macro Patiently COMMAND
  ${For} $2 1 ${TRIES}
    ClearErrors
    ${COMMAND}
    ${IfNot} ${Errors}
      ${Break}
    ${EndIf}
    Sleep 250
    SetErrors
  ${Next}
!macroend

; Stops the node, and moves the installation to "Kairos.old". If something still uses it, the service is started again.
; $R1 is 0 afterwards if the service is gone.
!macro SetAside
  StrCpy $R1 0
  DetailPrint "Stopping Kairos"
  RMDir /r "${HOME}.old"
  ClearErrors
  ${If} ${FileExists} "${HOME}\node.exe"
    !insertmacro Kairos "${HOME}" "service rm"
    StrCpy $R1 $0
    !insertmacro Kairos "${HOME}" "stop"
    ; Windows refuses to open a running program for writing.
    !insertmacro Patiently 'FileOpen $3 "${HOME}\node.exe" a'
    FileClose $3
  ${EndIf}
  ${IfNot} ${Errors}
  ${AndIf} ${FileExists} "${HOME}\*"
    !insertmacro Patiently 'Rename "${HOME}" "${HOME}.old"'
  ${EndIf}
  ${If} ${FileExists} "${HOME}\*"
    !insertmacro Kairos "${HOME}" "service install"
    RMDir /r "${HOME}.new"
    !insertmacro Fail "${IN_USE}"
  ${EndIf}
!macroend

!macro Begin
  StrCpy $INSTDIR "${HOME}"
  System::Call 'kernel32::CreateMutexW(p 0, i 0, w "KairosInstaller") ?e'
  Pop $0
  ${If} $0 <> 0
    !insertmacro Fail "Kairos is already being installed or removed. Wait until that has ended."
  ${EndIf}
!macroend

Function .onInit
  ${IfNot} ${AtLeastWin10}
    !insertmacro Fail "Kairos needs Windows 10 or newer."
  ${EndIf}
  !insertmacro Begin
FunctionEnd

Function un.onInit
  !insertmacro Begin
FunctionEnd

Function Open
  Exec '${OPEN}'
FunctionEnd

; The old installation keeps running until the new files are complete.
Function Unpack
  DetailPrint "Copying the files"
  SetDetailsPrint none
  RMDir /r "${HOME}.new"
  ClearErrors
  SetOutPath "${HOME}.new"
  File /r "${FILES}/*"
  WriteUninstaller "${HOME}.new\uninstall.exe"
  ; This is also the working directory of the shortcut and of the commands below.
  SetOutPath "$PROFILE"
  ${If} ${Errors}
    RMDir /r "${HOME}.new"
    !insertmacro Fail "The files could not be copied to $LOCALAPPDATA\Programs. Make room on that disk, and try again."
  ${EndIf}
  SetDetailsPrint lastused
FunctionEnd

Function Register
  CreateShortcut "${SHORTCUT}" "${HOME}\node.exe" '"${HOME}\controller.js"' "${HOME}\kairos.ico"
  WriteRegStr HKCU "${LINK_KEY}" "" "URL:Kairos invitation"
  WriteRegStr HKCU "${LINK_KEY}" "URL Protocol" ""
  WriteRegStr HKCU "${LINK_KEY}\DefaultIcon" "" "${HOME}\kairos.ico"
  WriteRegStr HKCU "${LINK_KEY}\Application" "ApplicationName" "Kairos"
  ; Any website can choose the link. No shell reads it, and Node reads no options after the name of the script.
  WriteRegStr HKCU "${LINK_KEY}\shell\open\command" "" '${OPEN} "%1"'
  WriteRegStr HKCU "${REMOVAL_KEY}" "DisplayName" "Kairos"
  WriteRegStr HKCU "${REMOVAL_KEY}" "DisplayVersion" "${VERSION}"
  WriteRegStr HKCU "${REMOVAL_KEY}" "DisplayIcon" "${HOME}\kairos.ico"
  WriteRegStr HKCU "${REMOVAL_KEY}" "InstallLocation" "${HOME}"
  WriteRegStr HKCU "${REMOVAL_KEY}" "UninstallString" '"${HOME}\uninstall.exe"'
  WriteRegStr HKCU "${REMOVAL_KEY}" "QuietUninstallString" '"${HOME}\uninstall.exe" /S'
  WriteRegDWORD HKCU "${REMOVAL_KEY}" "NoModify" 1
  WriteRegDWORD HKCU "${REMOVAL_KEY}" "NoRepair" 1
FunctionEnd

Section
  Call Unpack
  SetDetailsPrint both
  !insertmacro SetAside
  !insertmacro Patiently 'Rename "${HOME}.new" "${HOME}"'
  ${If} ${FileExists} "${HOME}.new\*"
    Rename "${HOME}.old" "${HOME}"
    !insertmacro Kairos "${HOME}" "service install"
    !insertmacro Fail "Another program, perhaps a virus scanner, holds the new files open. Try again in a minute."
  ${EndIf}
  Call Register
  !insertmacro SetOnPath "${HOME}\bin" 1
  StrCpy $R0 $0
  DetailPrint "Starting Kairos"
  !insertmacro Kairos "${HOME}" "service install"
  SetDetailsPrint none
  RMDir /r "${HOME}.old"
  SetDetailsPrint both
  ${If} $0 != 0
    !insertmacro Fail "Kairos is installed, but it could not be started.$\n$\n$1"
  ${ElseIf} $R0 != 0
    !insertmacro Fail "Kairos is installed, but your PATH could not be changed (error $R0). Add ${HOME}\bin to it."
  ${EndIf}
SectionEnd

Section Uninstall
  SetOutPath "$PROFILE"
  !insertmacro SetAside
  Delete "${SHORTCUT}"
  DeleteRegKey HKCU "${LINK_KEY}"
  !insertmacro SetOnPath "${HOME}\bin" 0
  DetailPrint "Removing the files"
  SetDetailsPrint none
  RMDir /r "${HOME}.new"
  !insertmacro Patiently 'RMDir /r "${HOME}.old"'
  SetDetailsPrint both
  DeleteRegKey HKCU "${REMOVAL_KEY}"
  ${If} ${FileExists} "${HOME}.old\*"
    !insertmacro Fail "Kairos is removed, but some of its files are in use. Delete ${HOME}.old after a restart."
  ${ElseIf} $R1 != 0
    !insertmacro Fail "Kairos is removed, but its logon task is not. Delete the task Kairos in the Task Scheduler."
  ${EndIf}
SectionEnd
