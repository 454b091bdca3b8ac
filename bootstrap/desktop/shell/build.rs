use tauri_build::{AppManifest, Attributes};

fn main() {
    // A command that is listed here is refused unless a capability allows it (src/window.rs).
    let manifest = AppManifest::new().commands(&["act", "choose_folder", "reveal"]);
    tauri_build::try_build(Attributes::new().app_manifest(manifest)).expect("run `npm run build:desktop`");
}
