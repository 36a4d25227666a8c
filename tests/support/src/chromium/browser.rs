//! Uses a page as a reader does, through Chromium's DevTools protocol.

use std::fs;
use std::io::{BufRead, BufReader, Write};
use std::path::Path;
use std::process::{Child, ChildStdin, Command, Stdio};
use std::sync::mpsc::{self, Receiver};
use std::thread;
use std::time::Duration;

use serde_json::{Value, json};
use tempfile::TempDir;

use super::{DEADLINE, isolate, wait};

/// A Chromium with one tab. Its methods panic if it fails or does not answer.
pub struct Browser {
    child: Child,
    input: ChildStdin,
    messages: Receiver<Value>,
    /// The events since the page was opened.
    events: Vec<Value>,
    session: Option<Value>,
    folder: TempDir,
}

impl Browser {
    /// Starts it with an empty tab.
    pub fn start() -> Self {
        let folder = tempfile::tempdir().expect("a folder");
        let mut command = Command::new("sh");
        // The protocol uses the descriptors 3 and 4.
        command.args(["-c", r#"exec chromium "$@" 3<&0 4>&1 </dev/null >/dev/null 2>&1"#, "sh"]);
        isolate(&mut command, folder.path());
        command.args(["--remote-debugging-pipe", "--window-size=1400,900"]);
        let mut child = command.stdin(Stdio::piped()).stdout(Stdio::piped()).spawn().expect("chromium starts");
        let (input, output) = (child.stdin.take().expect("a pipe"), child.stdout.take().expect("a pipe"));
        let (sender, messages) = mpsc::channel();
        thread::spawn(move || {
            let mut texts = BufReader::new(output).split(0).map_while(Result::ok);
            texts.try_for_each(|text| sender.send(serde_json::from_slice::<Value>(&text).expect("JSON")))
        });
        let mut browser = Self { child, input, messages, events: Vec::new(), session: None, folder };
        let downloads = json!({"behavior": "allow", "downloadPath": browser.folder.path(), "eventsEnabled": true});
        browser.call("Browser.setDownloadBehavior", downloads);
        let tab = browser.call("Target.createTarget", json!({"url": "about:blank"}));
        let attached = browser.call("Target.attachToTarget", json!({"targetId": tab["targetId"], "flatten": true}));
        browser.session = Some(attached["sessionId"].clone());
        for domain in ["Page", "Network", "Log", "Runtime"] {
            browser.call(&format!("{domain}.enable"), json!({}));
        }
        browser
    }

    /// Loads a file. `fragment` is empty, or begins with `#`.
    pub fn open(&mut self, page: &Path, fragment: &str) {
        self.events.clear();
        self.call("Page.navigate", json!({"url": format!("file://{}{fragment}", page.display())}));
        self.wait_for(|event| event["method"] == "Page.loadEventFired");
    }

    /// Returns the value of a JavaScript expression.
    pub fn evaluate(&mut self, expression: &str) -> Value {
        let request = json!({"expression": expression, "returnByValue": true, "awaitPromise": true});
        let result = self.call("Runtime.evaluate", request);
        assert!(result["exceptionDetails"].is_null(), "{expression}: {result}");
        result["result"]["value"].clone()
    }

    /// Clicks with the mouse on the first element that a CSS selector finds, so a hidden one does not react.
    pub fn click(&mut self, selector: &str) {
        let point = self.evaluate(&format!(
            "{{ const element = document.querySelector({});
               element.scrollIntoView({{block: 'center'}});
               const box = element.getClientRects()[0];
               [box.x + box.width / 2, box.y + box.height / 2] }}",
            json!(selector)
        ));
        for kind in ["mousePressed", "mouseReleased"] {
            let event = json!({"type": kind, "x": point[0], "y": point[1], "button": "left", "clickCount": 1});
            self.call("Input.dispatchMouseEvent", event);
        }
        self.evaluate("new Promise((resolve) => requestAnimationFrame(() => setTimeout(resolve)))");
    }

    /// Clicks, and returns the name and the text of the file that is saved.
    pub fn save(&mut self, selector: &str) -> (String, String) {
        self.events.retain(|event| !event["method"].as_str().is_some_and(|name| name.contains(".download")));
        // Chromium silently drops downloads beyond ten in a second.
        thread::sleep(Duration::from_millis(110));
        self.click(selector);
        let begun = self.wait_for(|event| event["method"] == "Browser.downloadWillBegin");
        self.wait_for(|event| event["method"] == "Browser.downloadProgress" && event["params"]["state"] == "completed");
        let name = begun["params"]["suggestedFilename"].as_str().expect("a name");
        (name.to_owned(), fs::read_to_string(self.folder.path().join(name)).expect("the saved file"))
    }

    /// Returns the parameters of each event with this name since the page was opened.
    pub fn events(&self, method: &str) -> Vec<&Value> {
        self.events.iter().filter(|event| event["method"] == method).map(|event| &event["params"]).collect()
    }

    fn send(&mut self, method: &str, parameters: Value) -> std::io::Result<()> {
        // Each answer is awaited before the next request, so one id is enough.
        let mut request = json!({"id": 1, "method": method});
        request["params"] = parameters;
        if let Some(session) = &self.session {
            request["sessionId"] = session.clone();
        }
        write!(self.input, "{request}\0")
    }

    fn call(&mut self, method: &str, parameters: Value) -> Value {
        self.send(method, parameters).expect("chromium runs");
        loop {
            let message = self.messages.recv_timeout(DEADLINE).expect("chromium answers");
            if message["id"] == 1 {
                assert!(message["error"].is_null(), "{method}: {message}");
                return message["result"].clone();
            }
            self.events.push(message);
        }
    }

    fn wait_for(&mut self, is_wanted: impl Fn(&Value) -> bool) -> Value {
        loop {
            if let Some(event) = self.events.iter().find(|event| is_wanted(event)) {
                return event.clone();
            }
            self.events.push(self.messages.recv_timeout(DEADLINE).expect("the event occurs"));
        }
    }
}

impl Drop for Browser {
    fn drop(&mut self) {
        self.session = None;
        // If it has ended already, nothing is left to close.
        let _ = self.send("Browser.close", json!({}));
        wait(&mut self.child);
    }
}
