//! The first process. It runs the controller, and exchanges lines of JSON with it (../controller/shell.ts).

use std::error::Error;
use std::io::{BufRead, BufReader, Write};
use std::process::{Command, Stdio};
use std::sync::mpsc::{self, Receiver};
use std::sync::{Arc, Mutex};
use std::time::Duration;
use std::{env, thread};

use serde::Deserialize;
use serde_json::{Value, json};
use tauri::image::Image;
use tauri::menu::{CheckMenuItem, Menu, MenuItem, PredefinedMenuItem};
use tauri::tray::TrayIconBuilder;
use tauri::{AppHandle, Context, Manager};
use tauri_plugin_autostart::ManagerExt;
use tauri_plugin_notification::NotificationExt;

const TRAY: &str = "kairos";
const RESTART_PAUSE: Duration = Duration::from_secs(2);

type Outcome = Result<(), Box<dyn Error>>;

#[derive(Deserialize)]
#[serde(tag = "type", rename_all = "camelCase")]
enum Order {
    Tray { tooltip: String, size: u32, pixels: Vec<u8>, items: Vec<Option<Item>> },
    Notify { title: String, text: String },
    StartAtLogin { enabled: bool },
    Quit,
}

#[derive(Deserialize)]
struct Item {
    /// An item without an id is only text.
    id: Option<String>,
    text: String,
    checked: Option<bool>,
}

/// The input of the running controller. Events wait in their channel while there is none.
type Input = Arc<Mutex<Option<std::process::ChildStdin>>>;

pub fn run(context: Context) -> tauri::Result<()> {
    let (events, waiting) = mpsc::channel::<Value>();
    let opened = events.clone();
    let clicked = events.clone();
    events.send(json!({ "type": "opened", "args": env::args().skip(1).collect::<Vec<_>>() })).ok();
    let app = tauri::Builder::default()
        .plugin(tauri_plugin_single_instance::init(move |_, args, _| {
            opened.send(json!({ "type": "opened", "args": args.get(1..) })).ok();
        }))
        .plugin(tauri_plugin_notification::init())
        .plugin(tauri_plugin_autostart::Builder::new().arg("--hidden").build())
        .on_menu_event(move |_, event| {
            clicked.send(json!({ "type": "clicked", "id": event.id().as_ref() })).ok();
        })
        .setup(move |app| {
            #[cfg(target_os = "macos")]
            app.set_activation_policy(tauri::ActivationPolicy::Accessory);
            let app = app.handle().clone();
            let input = Input::default();
            forward(waiting, input.clone());
            thread::spawn(move || {
                loop {
                    if let Err(error) = control(&app, &input) {
                        let text = format!("Install Kairos again. Your files are safe. ({error})");
                        obey(&app, Order::Notify { title: "Kairos cannot start".into(), text }).ok();
                        thread::sleep(RESTART_PAUSE);
                        return app.exit(1);
                    }
                    thread::sleep(RESTART_PAUSE);
                }
            });
            Ok(())
        })
        .build(context)?;
    app.run(move |_, _event| {
        // macOS does not pass a link as an argument.
        #[cfg(target_os = "macos")]
        if let tauri::RunEvent::Opened { urls } = _event {
            events.send(json!({ "type": "opened", "args": urls })).ok();
        }
    });
    Ok(())
}

fn forward(events: Receiver<Value>, input: Input) {
    thread::spawn(move || {
        for event in events {
            while input.lock().unwrap().as_mut().is_none_or(|pipe| writeln!(pipe, "{event}").is_err()) {
                thread::sleep(Duration::from_millis(50));
            }
        }
    });
}

/// Runs the controller until it ends. The controller ends by itself when this process does, because its input closes.
fn control(app: &AppHandle, input: &Input) -> Outcome {
    let resources = app.path().resource_dir()?;
    let mut command = Command::new(resources.join(format!("node{}", env::consts::EXE_SUFFIX)));
    // The controller does little, so these flags trade its speed for memory.
    command.args(["--max-semi-space-size=1", "--no-opt", "--no-maglev", "--no-sparkplug", "--v8-pool-size=1"]);
    command.arg("controller.js").current_dir(resources).env_remove("NODE_OPTIONS");
    command.arg(tauri::process::current_binary(&app.env())?);
    command.arg(app.autolaunch().is_enabled().unwrap_or(false).to_string());
    #[cfg(windows)]
    std::os::windows::process::CommandExt::creation_flags(&mut command, 0x0800_0000); // CREATE_NO_WINDOW
    let mut child = command.stdin(Stdio::piped()).stdout(Stdio::piped()).spawn()?;
    *input.lock().unwrap() = child.stdin.take();
    for line in BufReader::new(child.stdout.take().ok_or("no output")?).lines().map_while(Result::ok) {
        if let Err(error) = serde_json::from_str(&line).map_err(Into::into).and_then(|order| obey(app, order)) {
            eprintln!("kairos-desktop: {error}");
        }
    }
    input.lock().unwrap().take();
    child.wait()?;
    Ok(())
}

fn obey(app: &AppHandle, order: Order) -> Outcome {
    match order {
        Order::Tray { tooltip, size, pixels, items } => {
            let (icon, menu) = (Image::new_owned(pixels, size, size), menu_of(app, items)?);
            if let Some(tray) = app.tray_by_id(TRAY) {
                tray.set_icon(Some(icon))?;
                tray.set_menu(Some(menu))?;
                tray.set_tooltip(Some(tooltip))?;
            } else {
                let builder = TrayIconBuilder::with_id(TRAY).icon(icon).menu(&menu).tooltip(tooltip);
                builder.temp_dir_path(app.path().app_cache_dir()?).build(app)?;
            }
        }
        Order::Notify { title, text } => {
            app.notification().builder().title(title).body(text).icon("kairos-desktop").show()?
        }
        Order::StartAtLogin { enabled: true } => app.autolaunch().enable()?,
        Order::StartAtLogin { enabled: false } => app.autolaunch().disable()?,
        Order::Quit => app.exit(0),
    }
    Ok(())
}

fn menu_of(app: &AppHandle, items: Vec<Option<Item>>) -> tauri::Result<Menu<tauri::Wry>> {
    let menu = Menu::new(app)?;
    for item in items {
        match item {
            None => menu.append(&PredefinedMenuItem::separator(app)?),
            Some(Item { id: None, text, .. }) => menu.append(&MenuItem::new(app, text, false, None::<&str>)?),
            Some(Item { id: Some(id), text, checked: None }) => {
                menu.append(&MenuItem::with_id(app, id, text, true, None::<&str>)?)
            }
            Some(Item { id: Some(id), text, checked: Some(checked) }) => {
                menu.append(&CheckMenuItem::with_id(app, id, text, true, checked, None::<&str>)?)
            }
        }?;
    }
    Ok(menu)
}
