//! Runs child processes with a timeout, and stops them by PID.

use std::ffi::OsStr;
use std::io::{BufRead, BufReader, Read, Write};
use std::path::{Path, PathBuf};
use std::process::{Child, ChildStdin, ChildStdout, Command, ExitStatus, Stdio};
use std::thread;
use std::time::{Duration, Instant};

use crate::Failure;

/// A command with its standard input and timeout.
#[derive(Debug)]
pub struct Run {
    command: Command,
    stdin: Vec<u8>,
    timeout: Duration,
}

/// The exit code and output of a finished process.
#[derive(Clone, Debug)]
pub struct Output {
    /// `None` if the process was killed by a signal or timed out.
    pub code: Option<i32>,
    pub stdout: Vec<u8>,
    pub stderr: Vec<u8>,
}

impl Output {
    #[must_use]
    pub fn text(&self) -> String {
        String::from_utf8_lossy(&self.stdout).into_owned()
    }

    /// Returns stdout followed by stderr, as text.
    #[must_use]
    pub fn combined_text(&self) -> String {
        self.text() + &String::from_utf8_lossy(&self.stderr)
    }

    #[must_use]
    pub fn is_success(&self) -> bool {
        self.code == Some(0)
    }

    /// Returns `self` if the exit code is zero, and [`Output::failure_message`] otherwise.
    pub fn require_success(self) -> Result<Self, Failure> {
        if self.is_success() {
            Ok(self)
        } else {
            Err(self.failure_message())
        }
    }

    /// Returns the exit code and the last lines of output, on one line.
    #[must_use]
    pub fn failure_message(&self) -> Failure {
        let all = self.combined_text();
        let lines: Vec<&str> = all.lines().filter(|line| !line.trim().is_empty()).collect();
        let tail = lines
            .iter()
            .skip(lines.len().saturating_sub(6))
            .copied()
            .collect::<Vec<_>>();
        let code = self.code.map_or("killed or timed out".to_owned(), |code| {
            format!("exit {code}")
        });
        let text: String = tail.join(" | ").chars().take(600).collect();
        format!("{code}: {text}")
    }
}

impl Run {
    /// Creates a command with a timeout of one minute.
    #[must_use]
    pub fn new(program: impl AsRef<OsStr>) -> Self {
        let mut command = Command::new(program);
        // These variables would direct the command line to the developer's own cluster.
        command.env_remove("HIGHWATER_BOOTSTRAP_SERVER");
        command.env_remove("HIGHWATER_COMMAND_CONFIG");
        Self {
            command,
            stdin: Vec::new(),
            timeout: Duration::from_secs(60),
        }
    }

    #[must_use]
    pub fn args<A: AsRef<OsStr>>(mut self, arguments: impl IntoIterator<Item = A>) -> Self {
        self.command.args(arguments);
        self
    }

    #[must_use]
    pub fn env(mut self, name: &str, value: impl AsRef<OsStr>) -> Self {
        self.command.env(name, value);
        self
    }

    #[must_use]
    pub fn current_dir(mut self, dir: &Path) -> Self {
        self.command.current_dir(dir);
        self
    }

    #[must_use]
    pub fn stdin(mut self, bytes: impl Into<Vec<u8>>) -> Self {
        self.stdin = bytes.into();
        self
    }

    /// Runs the command through a wrapper, such as `strace`, by appending it to the wrapper's
    /// arguments.
    #[must_use]
    pub fn wrapped_in(self, wrapper: &[&str]) -> Self {
        let Some((program, arguments)) = wrapper.split_first() else {
            return self;
        };
        let mut command = Command::new(program);
        command.args(arguments).arg(self.command.get_program());
        command.args(self.command.get_args());
        for (name, value) in self.command.get_envs() {
            match value {
                Some(value) => command.env(name, value),
                None => command.env_remove(name),
            };
        }
        if let Some(dir) = self.command.get_current_dir() {
            command.current_dir(dir);
        }
        Self { command, ..self }
    }

    /// Sets the timeout after which the process is killed.
    #[must_use]
    pub fn timeout_seconds(mut self, seconds: u64) -> Self {
        self.timeout = Duration::from_secs(seconds);
        self
    }

    /// Runs the command to completion. Fails only if it cannot be started.
    pub fn output(mut self) -> Result<Output, Failure> {
        let name = self.command.get_program().to_string_lossy().into_owned();
        self.command
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .stderr(Stdio::piped());
        let mut child = self
            .command
            .spawn()
            .map_err(|error| format!("{name}: {error}"))?;
        let stdin_writer = child.stdin.take().map(|mut stdin| {
            let bytes = std::mem::take(&mut self.stdin);
            // Ignore write errors: the exit code shows whether the program failed.
            thread::spawn(move || drop(stdin.write_all(&bytes)))
        });
        let stdout = child.stdout.take().map(read_in_background);
        let stderr = child.stderr.take().map(read_in_background);
        let status = wait_or_kill(&mut child, self.timeout);
        let join_reader = |pipe: Option<thread::JoinHandle<Vec<u8>>>| {
            pipe.and_then(|pipe| pipe.join().ok()).unwrap_or_default()
        };
        let output = Output {
            code: status.and_then(|status| status.code()),
            stdout: join_reader(stdout),
            stderr: join_reader(stderr),
        };
        drop(stdin_writer.map(thread::JoinHandle::join));
        Ok(output)
    }

    /// Runs the command and calls `each` for every line of stdout. Fails unless the command exits
    /// successfully in time.
    pub fn for_each_line(mut self, mut each: impl FnMut(&[u8])) -> Result<(), Failure> {
        let name = self.command.get_program().to_string_lossy().into_owned();
        self.command
            .stdin(Stdio::null())
            .stdout(Stdio::piped())
            .stderr(Stdio::piped());
        let mut child = self
            .command
            .spawn()
            .map_err(|error| format!("{name}: {error}"))?;
        let stderr = child.stderr.take().map(read_in_background);
        let stdout = child.stdout.take();
        let timeout = self.timeout;
        let waiter = thread::spawn(move || wait_or_kill(&mut child, timeout));
        if let Some(stdout) = stdout {
            let mut reader = BufReader::with_capacity(1 << 16, stdout);
            let mut line = Vec::new();
            while reader.read_until(b'\n', &mut line).is_ok_and(|len| len > 0) {
                each(line.strip_suffix(b"\n").unwrap_or(&line));
                line.clear();
            }
        }
        let code = waiter
            .join()
            .ok()
            .flatten()
            .and_then(|status| status.code());
        let stderr = stderr.and_then(|pipe| pipe.join().ok()).unwrap_or_default();
        Output {
            code,
            stdout: Vec::new(),
            stderr,
        }
        .require_success()
        .map(drop)
    }

    /// Starts the command in the background and appends its output to `log`.
    pub fn start(mut self, log: &Path) -> Result<BackgroundProcess, Failure> {
        let name = self.command.get_program().to_string_lossy().into_owned();
        let file = std::fs::File::options().create(true).append(true).open(log);
        let file = file.map_err(|error| format!("{}: {error}", log.display()))?;
        let copy = file.try_clone().map_err(|error| error.to_string())?;
        self.command.stdin(Stdio::null()).stdout(file).stderr(copy);
        let child = self
            .command
            .spawn()
            .map_err(|error| format!("{name}: {error}"))?;
        Ok(BackgroundProcess {
            child,
            log: log.to_owned(),
        })
    }

    /// Starts the command in the background with its output redirected to `log`, and returns its
    /// standard input too.
    pub fn start_with_stdin(
        mut self,
        log: &Path,
    ) -> Result<(BackgroundProcess, ChildStdin), Failure> {
        let file =
            std::fs::File::create(log).map_err(|error| format!("{}: {error}", log.display()))?;
        let copy = file.try_clone().map_err(|error| error.to_string())?;
        self.command.stdin(Stdio::piped()).stdout(file).stderr(copy);
        let mut child = self.command.spawn().map_err(|error| error.to_string())?;
        let stdin = child.stdin.take().ok_or("no standard input")?;
        Ok((
            BackgroundProcess {
                child,
                log: log.to_owned(),
            },
            stdin,
        ))
    }

    /// Starts a program that prints one line for each line of input. Appends its stderr to `log`.
    pub fn start_interactive(mut self, log: &Path) -> Result<InteractiveProcess, Failure> {
        let file = std::fs::File::options().create(true).append(true).open(log);
        let file = file.map_err(|error| format!("{}: {error}", log.display()))?;
        self.command
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .stderr(file);
        let mut child = self.command.spawn().map_err(|error| error.to_string())?;
        Ok(InteractiveProcess {
            input: child.stdin.take().ok_or("no standard input")?,
            output: BufReader::new(child.stdout.take().ok_or("no standard output")?),
            running: BackgroundProcess {
                child,
                log: log.to_owned(),
            },
        })
    }
}

/// A process with a line-based request/response protocol. It is killed when dropped.
#[derive(Debug)]
pub struct InteractiveProcess {
    input: ChildStdin,
    output: BufReader<ChildStdout>,
    running: BackgroundProcess,
}

impl InteractiveProcess {
    /// Sends a line and returns the response. Fails if the program has exited.
    pub fn request(&mut self, line: &str) -> Result<String, Failure> {
        let mut response = String::new();
        match writeln!(self.input, "{line}").and_then(|()| self.output.read_line(&mut response)) {
            Ok(1..) => Ok(response.trim_end().to_owned()),
            _ => Err(format!(
                "no response to \"{line}\": {}",
                self.running.log_text()
            )),
        }
    }
}

fn read_in_background(mut pipe: impl Read + Send + 'static) -> thread::JoinHandle<Vec<u8>> {
    thread::spawn(move || {
        let mut bytes = Vec::new();
        // Keep any output that was read before an error.
        drop(pipe.read_to_end(&mut bytes));
        bytes
    })
}

/// Waits for the child to exit. On timeout, kills it and returns `None`.
fn wait_or_kill(child: &mut Child, timeout: Duration) -> Option<ExitStatus> {
    let deadline = Instant::now() + timeout;
    loop {
        if let Ok(Some(status)) = child.try_wait() {
            return Some(status);
        }
        if Instant::now() >= deadline {
            drop(child.kill());
            drop(child.wait());
            return None;
        }
        thread::sleep(Duration::from_millis(5));
    }
}

/// Sends a signal with `kill -NAME ID`.
pub fn send_signal(id: u32, name: &str) -> Result<(), Failure> {
    let sent = Command::new("kill")
        .args([format!("-{name}"), id.to_string()])
        .status();
    match sent {
        Ok(status) if status.success() => Ok(()),
        _ => Err(format!("cannot send signal {name} to process {id}")),
    }
}

/// A background process. It is killed when dropped.
#[derive(Debug)]
pub struct BackgroundProcess {
    child: Child,
    log: PathBuf,
}

impl BackgroundProcess {
    #[must_use]
    pub fn id(&self) -> u32 {
        self.child.id()
    }

    pub fn is_alive(&mut self) -> bool {
        matches!(self.child.try_wait(), Ok(None))
    }

    /// Sends SIGKILL and waits for the process to exit.
    pub fn kill(&mut self) {
        drop(self.child.kill());
        drop(self.child.wait());
    }

    /// Sends SIGTERM and returns whether the process exited in time. Kills it otherwise.
    pub fn terminate(&mut self, timeout: Duration) -> bool {
        send_signal(self.id(), "TERM").is_ok() && wait_or_kill(&mut self.child, timeout).is_some()
    }

    /// Waits for the exit code. Returns `None` if the process timed out or was killed.
    pub fn wait(&mut self, timeout: Duration) -> Option<i32> {
        wait_or_kill(&mut self.child, timeout).and_then(|status| status.code())
    }

    #[must_use]
    pub fn log_text(&self) -> String {
        let bytes = std::fs::read(&self.log).unwrap_or_default();
        String::from_utf8_lossy(&bytes).into_owned()
    }
}

impl Drop for BackgroundProcess {
    fn drop(&mut self) {
        self.kill();
    }
}
