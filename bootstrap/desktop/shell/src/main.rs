//! The native parts of the desktop application. The controller (../controller) makes every decision.
//!
//! The window is a process of its own, so that closing it releases all the memory of the web view.
#![windows_subsystem = "windows"]

mod tray;
mod window;

fn main() -> tauri::Result<()> {
    let context = tauri::generate_context!();
    match std::env::args().nth(1).as_deref() {
        Some("--window") => window::run(context),
        _ => tray::run(context),
    }
}
