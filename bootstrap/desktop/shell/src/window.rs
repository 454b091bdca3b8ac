//! The window. It shows each address that the controller writes to its input, and ends when the input does.

use std::error::Error;
use std::path::PathBuf;
use std::sync::Mutex;
use std::{io, thread};

use tauri::ipc::CapabilityBuilder;
use tauri::webview::{DownloadEvent, NewWindowResponse};
use tauri::{AppHandle, Context, Manager, Url, WebviewUrl, WebviewWindow, WebviewWindowBuilder};
use tauri_plugin_dialog::DialogExt;

const WINDOW: &str = "main";
const BRIDGE: &str = "window.kairosDesktop = Object.freeze({
  chooseFolder: () => window.__TAURI_INTERNALS__.invoke('choose_folder'),
  reveal: async (path) => void (await window.__TAURI_INTERNALS__.invoke('reveal', { path })),
})";

/// The only site that the window may show. Other sites open in the person's browser.
static SITE: Mutex<String> = Mutex::new(String::new());

/// Passes a click on the application's own screen to the controller. The node's page may not call it.
#[tauri::command]
fn act(action: serde_json::Value) {
    println!("{action}");
}

#[tauri::command]
async fn choose_folder(window: WebviewWindow) -> Option<PathBuf> {
    let chooser = window.dialog().file().set_parent(&window).set_title("Choose a folder");
    chooser.set_directory(window.path().home_dir().ok()?).blocking_pick_folder()?.into_path().ok()
}

/// Selects a file or directory in the file manager. It never opens or runs it.
#[tauri::command]
async fn reveal(path: PathBuf) -> Result<(), String> {
    tauri_plugin_opener::reveal_item_in_dir(path).map_err(|error| error.to_string())
}

pub fn run(context: Context) -> tauri::Result<()> {
    tauri::Builder::default()
        .plugin(tauri_plugin_dialog::init())
        .invoke_handler(tauri::generate_handler![act, choose_folder, reveal])
        .setup(|app| {
            let screen = CapabilityBuilder::new("screen").window(WINDOW);
            app.add_capability(screen.permission("allow-act").permission("allow-choose-folder"))?;
            let app = app.handle().clone();
            thread::spawn(move || {
                for line in io::stdin().lines().map_while(Result::ok) {
                    if let Err(error) = obey(&app, &line) {
                        eprintln!("kairos-desktop: {error}");
                    }
                }
                app.exit(0);
            });
            Ok(())
        })
        .run(context)
}

/// An empty line brings the window to the front.
fn obey(app: &AppHandle, line: &str) -> Result<(), Box<dyn Error>> {
    let window = app.get_webview_window(WINDOW);
    if line.is_empty() {
        return Ok(window.map_or(Ok(()), |window| window.unminimize().and_then(|()| window.set_focus()))?);
    }
    let url = Url::parse(line)?;
    let site = site_of(&url);
    let is_new = std::mem::replace(&mut *SITE.lock().unwrap(), site.clone()) != site;
    if is_new && url.port().is_some() {
        let pattern = format!("{}/*", site.replace("[::1]", r"[\:\:1]"));
        let page = CapabilityBuilder::new(site).window(WINDOW).local(false).remote(pattern);
        app.add_capability(page.permission("allow-choose-folder").permission("allow-reveal"))?;
    }
    match window {
        Some(window) => window.navigate(url)?,
        None => open(app, url)?,
    }
    Ok(())
}

fn site_of(url: &Url) -> String {
    format!("{}://{}", url.scheme(), url.authority())
}

fn open(app: &AppHandle, url: Url) -> tauri::Result<()> {
    let url = if url.scheme() == "tauri" { WebviewUrl::CustomProtocol(url) } else { WebviewUrl::External(url) };
    WebviewWindowBuilder::new(app, WINDOW, url)
        .title("Kairos")
        .inner_size(1100.0, 760.0)
        .min_inner_size(420.0, 420.0)
        .initialization_script(BRIDGE)
        .disable_drag_drop_handler()
        .enable_clipboard_access()
        .on_navigation(|url| {
            let is_own = url.scheme() == "blob" || site_of(url) == *SITE.lock().unwrap();
            if !is_own {
                browse(url);
            }
            is_own
        })
        .on_new_window(|url, _| {
            browse(&url);
            NewWindowResponse::Deny
        })
        .on_download(|_, event| {
            if let DownloadEvent::Finished { path: Some(path), success: true, .. } = event {
                thread::spawn(|| tauri_plugin_opener::reveal_item_in_dir(path));
            }
            true
        })
        .build()?;
    Ok(())
}

fn browse(url: &Url) {
    if matches!(url.scheme(), "http" | "https") {
        tauri_plugin_opener::open_url(url.as_str(), None::<&str>).ok();
    }
}
