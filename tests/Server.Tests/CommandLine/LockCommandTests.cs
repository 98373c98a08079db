using System.Diagnostics;
using System.Globalization;
using System.Text;
using DEngine.Server.Tests.Access;
using DEngine.Server.Tests.Processes;

namespace DEngine.Server.Tests.CommandLine;

/// <summary>
/// <c>dengine lock</c> at a node that requires authentication. It runs as a real process, because it adopts and reaps its process's children.
/// </summary>
public sealed class LockCommandTests(SecuredNode node) : IClassFixture<SecuredNode>, IDisposable
{
    /// <summary>A script that runs until the test lets it end or finishes, and handles its traps immediately.</summary>
    private const string RunUntilSignaled = "echo began; while [ ! -e end ] && [ -e $PWD ]; do sleep 0.05 & wait $!; done";

    /// <summary>A shell whose work is in a second process.</summary>
    private const string TwoProcesses = "sh -c 'echo $$ >worker; echo began; exec sleep 600'; echo too late";

    /// <summary>Finds the id of <c>dengine lock</c>, without starting a process. The command's parent is the supervisor.</summary>
    private const string FindHolder = "read -r _ _ _ holder _ </proc/$PPID/stat";

    private readonly string _name = $"own/{Guid.NewGuid():N}";
    private readonly DirectoryInfo _directory = Directory.CreateTempSubdirectory("dengine-lock-");
    private readonly Dictionary<Process, Task> _started = [];
    private readonly StringBuilder _output = new();

    private string Output
    {
        get
        {
            lock (_output) return _output.ToString();
        }
    }

    private IKeyValueClient Store => node.Engine.Client;

    [Fact]
    public async Task A_command_waits_for_the_lock_and_is_killed_with_all_its_processes_when_the_lock_is_lost()
    {
        Process holder = Shell($"(sleep 600 & echo $! >detached); echo \"holds $DENGINE_LOCK_KEY at $DENGINE_LOCK_FENCING_NUMBER.\"; {TwoProcesses}");
        await UntilOutputContainsAsync("began");
        KeyValueEntry first = (await Store.GetElectionLeaderAsync(_name))!.Value;
        Assert.Contains($"holds {first.KeyText} at {first.CreateRevision}.", Output, StringComparison.Ordinal);
        Process waiter = Shell("echo second; exit 7");
        await RealCluster.UntilAsync(async () => await QueuedAsync() == 2);
        Assert.DoesNotContain("second", Output, StringComparison.Ordinal);

        await Store.DeleteAsync(first.Key);

        Assert.Equal((3, 7), (await ExitCodeAsync(holder), await ExitCodeAsync(waiter)));
        Assert.Equal((null, null, 0), (StateOf("worker"), StateOf("detached"), await QueuedAsync()));
        Assert.Contains("was lost", Output, StringComparison.Ordinal);
        Assert.DoesNotContain("too late", Output, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_variable_that_is_not_UTF8_reaches_the_command_unchanged()
    {
        Process holder = Start(["sh", "-c", @"TOWN=$(printf 'M\374n') exec ""$@""", "sh", .. Lock(), "sh", "-c", "printenv TOWN | od -An -tx1"]);

        Assert.Equal(0, await ExitCodeAsync(holder));
        Assert.Contains("4d fc 6e 0a", Output, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_timeout_or_a_signal_ends_the_wait_and_leaves_the_queue()
    {
        await using KeyLock held = await Store.LockAsync(_name, new KeyLockOptions { TimeToLive = TimeSpan.FromHours(1) });
        Process waiter = Shell("echo too early");
        await RealCluster.UntilAsync(async () => await QueuedAsync() == 2);

        await SignalAsync("USR1", waiter.Id);

        Assert.Equal(3, await ExitCodeAsync(waiter));
        Assert.Equal(1, await QueuedAsync());

        // On a busy machine the timeout may expire before authentication, which gives another exit code.
        await RealCluster.UntilAsync(async () => await ExitCodeAsync(Start([RealNode.Executable, "lock", _name, "--timeout", "2", "echo", "too early"])) == 1);
        Assert.Contains("was not acquired within --timeout. The command was not run", Output, StringComparison.Ordinal);
        Assert.DoesNotContain("too early", Output, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Each_signal_reaches_the_command_and_the_lock_is_held_until_the_command_ends()
    {
        string[] signals = ["QUIT", "USR1", "USR2", "ALRM", "VTALRM", "XCPU", "PWR", "40", "HUP", "INT", "TERM"];
        Process holder = Shell($"for s in {string.Join(' ', signals)}; do trap \"echo got $s.\" $s; done; {RunUntilSignaled}; exit 7");
        await UntilOutputContainsAsync("began");

        foreach (string signal in signals)
        {
            await SignalAsync(signal, holder.Id);
            await UntilOutputContainsAsync($"got {signal}.");
            Assert.Equal(1, await QueuedAsync());
        }

        Write("end", "");
        Assert.Equal((7, 0), (await ExitCodeAsync(holder), await QueuedAsync()));
    }

    [Theory]
    [InlineData("TERM", 143)]
    [InlineData("USR1", 138)]
    public async Task Processes_that_a_signalled_shell_leaves_running_end_while_the_lock_is_held(string signal, int exitCode)
    {
        Write("worker.sh", $"trap 'echo cleans up' TERM; echo $$ >worker; {RunUntilSignaled}");
        Process holder = Shell("echo $$ >shell; sh worker.sh; echo too late");
        await UntilOutputContainsAsync("began");

        await SignalAsync(signal, holder.Id);

        await UntilOutputContainsAsync("cleans up");
        await RealCluster.UntilAsync(() => Task.FromResult(StateOf("shell") is null));
        Assert.True(await QueuedAsync() == 1 || StateOf("worker") is null);
        Write("end", "");
        Assert.Equal((exitCode, null), (await ExitCodeAsync(holder), StateOf("worker")));
    }

    [Theory]
    [InlineData(0)]
    [InlineData(255)]
    public async Task A_command_that_ends_by_itself_may_leave_a_process_running(int exitCode)
    {
        Process holder = Shell($"sh -c 'while [ ! -e end ] && [ -e worker ]; do sleep 0.05; done; touch lived' >worker 2>&1 </dev/null & exit {exitCode}");
        Assert.Equal(exitCode, await ExitCodeAsync(holder));

        Write("end", "");

        await RealCluster.UntilAsync(() => Task.FromResult(File.Exists(PathOf("lived"))));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task The_command_does_not_outlive_a_kill_of_dengine(bool runsByDotnet)
    {
        string[] program = runsByDotnet ? ["dotnet", Path.Combine(AppContext.BaseDirectory, "dengine.dll")] : [RealNode.Executable];
        Process holder = Start([.. program, .. Lock()[1..], "sh", "-c", $"trap '' TERM HUP; {TwoProcesses}"]);
        await UntilOutputContainsAsync("began");

        holder.Kill();

        await RealCluster.UntilAsync(() => Task.FromResult(StateOf("worker") is null));
        await ExitCodeAsync(holder);
        Assert.DoesNotContain("too late", Output, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("kill -s KILL $holder")]
    [InlineData("kill -s KILL -- -$holder")]
    public async Task A_worker_that_was_detached_just_before_a_kill_of_dengine_is_killed_too(string kill)
    {
        Process holder = Start(["setsid", .. Lock(), "sh", "-c", $"echo began; read -r holder; setsid sh -c 'sleep 600 & echo $! >worker'; {kill}; sleep 600"]);
        await UntilOutputContainsAsync("began");

        await holder.StandardInput.WriteLineAsync($"{holder.Id}");

        await RealCluster.UntilAsync(() => Task.FromResult(holder.HasExited && StateOf("worker") is null));
    }

    [Theory]
    [InlineData("echo $$ >worker; kill -s KILL $holder; exec sleep 600")]
    [InlineData("kill -s STOP $holder; echo $$ >worker; exec env -i /bin/sh -c \"kill -s KILL $holder; exec sleep 600\"")]
    [InlineData("echo $$ >worker; kill -s KILL $PPID; exec sleep 600")]
    public async Task The_command_does_not_outlive_a_kill_of_dengine_in_its_first_moment(string script)
    {
        // The command sends the kill itself, because no other process could do it as early.
        Process holder = Shell($"{FindHolder}; {script}");
        await RealCluster.UntilAsync(() => Task.FromResult(holder.HasExited));

        await RealCluster.UntilAsync(() => Task.FromResult(StateOf("worker") is null));
    }

    [Fact]
    public async Task A_kill_of_the_supervisor_ends_the_command_and_spares_the_callers_other_children()
    {
        string script = $"echo $PPID >supervisor; (sleep 600 & echo $! >detached); {TwoProcesses}";
        const string Caller = "while [ -e $PWD ]; do sleep 0.1; done >&- 2>&- & echo $! >other; exec \"$@\"";
        Process holder = Start(["sh", "-c", Caller, "sh", .. Lock(), "sh", "-c", script]);
        await UntilOutputContainsAsync("began");

        await SignalAsync("KILL", IdOf("supervisor"));

        Assert.Equal((3, null, null, 0), (await ExitCodeAsync(holder), StateOf("worker"), StateOf("detached"), await QueuedAsync()));
        Assert.NotNull(StateOf("other"));
        Assert.Contains("its supervisor process died", Output, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_command_runs_for_as_long_as_its_lease_is_renewed_and_is_killed_when_dengine_is_suspended()
    {
        Process holder = Start([RealNode.Executable, "lock", _name, "--ttl", "5", "--", "sh", "-c", $"sleep 5; {TwoProcesses}"]);
        await UntilOutputContainsAsync("began");

        await SignalAsync("STOP", holder.Id);

        await using (await Store.LockAsync(_name).AsTask().WaitAsync(RealCluster.WaitLimit)) Assert.Null(StateOf("worker"));
        await SignalAsync("CONT", holder.Id);
        Assert.Equal(3, await ExitCodeAsync(holder));
        Assert.Contains("was lost", Output, StringComparison.Ordinal);
    }

    [Fact]
    public async Task The_command_runs_although_dengine_was_removed_while_it_waited()
    {
        DirectoryInfo installed = _directory.CreateSubdirectory("installed");
        string[] files = RealNode.IsNative ? [RealNode.Executable] : Directory.GetFiles(Path.GetDirectoryName(RealNode.Executable)!);
        foreach (string file in files.Where(file => Path.GetExtension(file) is "" or ".dll" or ".json"))
            File.Copy(file, Path.Combine(installed.FullName, Path.GetFileName(file)));
        await using KeyLock held = await Store.LockAsync(_name, new KeyLockOptions { TimeToLive = TimeSpan.FromHours(1) });
        Process waiter = Start([Path.Combine(installed.FullName, Path.GetFileName(RealNode.Executable)), .. Lock()[1..], "sh", "-c", "exit 7"]);
        await RealCluster.UntilAsync(async () => await QueuedAsync() == 2);

        installed.Delete(recursive: true);
        await held.DisposeAsync();

        Assert.Equal(7, await ExitCodeAsync(waiter));
    }

    [Fact]
    public async Task A_signal_to_the_process_group_reaches_the_command_once()
    {
        Process holder = Start(["setsid", .. Lock(), "sh", "-c", $"for s in USR1 USR2 ALRM; do trap \"echo got $s\" $s; done; {RunUntilSignaled}"]);
        await UntilOutputContainsAsync("began");
        await SignalAsync("USR2", holder.Id);
        await UntilOutputContainsAsync("got USR2");

        using (Process kill = Process.Start("sh", ["-c", $"kill -s USR1 -- -{holder.Id}"])) await kill.WaitForExitAsync();

        await UntilOutputContainsAsync("got USR1");
        await SignalAsync("ALRM", holder.Id);
        await UntilOutputContainsAsync("got ALRM");
        Assert.Single(Output.Split('\n'), "got USR1");
    }

    [Fact]
    public async Task The_command_gets_the_callers_open_files_and_no_others()
    {
        // One caller lists both, because a process may inherit whatever another thread of the test host has open as it starts.
        Write("list.sh", "ls /proc/$$/fd; true");
        Process caller = Start(["sh", "-c", "exec 7</dev/null; sh list.sh; echo locked; \"$@\" sh list.sh", "sh", .. Lock()]);

        Assert.True(await ExitCodeAsync(caller) == 0, Output);
        string[] lists = Output.Split("locked\n");
        Assert.Contains("7", lists[0].Split('\n'));
        Assert.Equal(lists[0], lists[1]);
    }

    [Fact]
    public async Task A_command_with_a_process_group_of_its_own_ends_when_the_callers_group_is_killed()
    {
        Process holder = Start(["setsid", .. Lock(), "timeout", "600", "sh", "-c", TwoProcesses]);
        await UntilOutputContainsAsync("began");

        using (Process kill = Process.Start("sh", ["-c", $"kill -s KILL -- -{holder.Id}"])) await kill.WaitForExitAsync();

        await RealCluster.UntilAsync(() => Task.FromResult(StateOf("worker") is null));
        Assert.DoesNotContain("too late", Output, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(143, "sh", "-c", "kill $$")]
    [InlineData(141, "sh", "-c", "kill -s PIPE $$")]
    [InlineData(127, "no-such-program-here")]
    [InlineData(127, "script-here", "5")]
    [InlineData(126, "./true")]
    [InlineData(126, "/")]
    [InlineData(0, "true")]
    [InlineData(5, "./script-here", "5")]
    [InlineData(5, "sh", "-c", "exit $(printf %s $0 | wc -c)", "é€")]
    public async Task The_command_is_found_and_its_exit_code_is_reported_as_a_shell_would(int exitCode, params string[] command)
    {
        Write("true", "a file that is not to take the place of the program");
        Write("script-here", "exit $1");
        if (!OperatingSystem.IsWindows()) File.SetUnixFileMode(PathOf("script-here"), UnixFileMode.UserRead | UnixFileMode.UserExecute);

        Assert.Equal((exitCode, 0), (await ExitCodeAsync(Start([.. Lock(), .. command])), await QueuedAsync()));
    }

    [Fact]
    public async Task The_end_of_the_command_is_detected_although_the_caller_ignores_SIGCHLD() =>
        Assert.Equal(7, await ExitCodeAsync(Start(["--ignore-signal=CHLD", .. Lock(), "sh", "-c", "exit 7"])));

    [Fact]
    public async Task The_command_gets_standard_input_and_ignores_only_the_signals_that_its_caller_ignores()
    {
        Process holder = Start(["nohup", .. Lock(), "grep", "-h", "-e", "^typed", "-e", "^Sig[IB]", "-", "/proc/self/status"]);

        await holder.StandardInput.WriteLineAsync("typed");
        holder.StandardInput.Close();

        Assert.Equal(0, await ExitCodeAsync(holder));

        // The C library has two signals of its own, 32 and 33.
        Assert.Matches("^typed\nSigBlk:\t0+\nSigIgn:\t0000000[01][08]0000001\n$", Output);
    }

    [Theory]
    [InlineData("DENGINE_USER=app")]
    [InlineData("DENGINE_USER=app:secret:app")]
    public async Task The_command_gets_the_password_only_with_keep_password(string user)
    {
        string[] script = ["sh", "-c", "env | grep -c secret:; \"$0\" put own/inner v --timeout 60", RealNode.Executable];

        Assert.Equal(2, await ExitCodeAsync(Start([user, .. Lock(), .. script])));
        Assert.Matches("(?m)^0$", Output);
        Assert.Contains("--keep-password", Output, StringComparison.Ordinal);
        Assert.Equal(0, await ExitCodeAsync(Start([user, .. Lock("--keep-password"), .. script])));
    }

    [Fact]
    public async Task At_a_terminal_the_command_reads_the_keyboard_and_gets_Ctrl_C_once()
    {
        Write("job.sh", "echo asks; read -r line </dev/tty; echo \"read $line.\"; trap 'echo >>interrupts' INT; "
            + $"trap 'echo got USR1' USR1; trap 'echo got USR2' USR2; {FindHolder}; echo $holder >holder; {RunUntilSignaled}; exit 0");
        Process terminal = await TypeAtTerminalAsync($"DENGINE_PASSWORD= {string.Join(' ', Lock())} sh job.sh");
        await UntilOutputContainsAsync("Password for");
        await TypeAsync(terminal, "secret:app\n", until: "asks");

        // The prompt has turned the echo off.
        await TypeAsync(terminal, "echoed\n", until: "began");
        Assert.Matches("echoed\r?\nread echoed.", Output);

        // A Ctrl+C just as the command starts may arrive twice. That window is over once the holder has forwarded a signal.
        await SignalAsync("USR2", IdOf("holder"));
        await UntilOutputContainsAsync("got USR2");
        await TypeAsync(terminal, "\u0003", until: "^C");
        await SignalAsync("USR1", IdOf("holder"));
        await UntilOutputContainsAsync("got USR1");
        Assert.Single(File.ReadAllLines(PathOf("interrupts")));

        // This SIGINT does not come from the keyboard, so the holder must forward it.
        await SignalAsync("INT", IdOf("holder"));
        await RealCluster.UntilAsync(() => Task.FromResult(File.ReadAllLines(PathOf("interrupts")).Length == 2));
        Write("end", "");
        await TypeAsync(terminal, "echo code $?.\n", until: "code 0.");
    }

    [Fact]
    public async Task Ctrl_C_ends_the_script_around_the_command_too()
    {
        Write("loop.sh", $"{string.Join(' ', Lock())} sh -c 'echo began; exec sleep 600'; echo too late");
        Process terminal = await TypeAtTerminalAsync("bash loop.sh");
        await UntilOutputContainsAsync("began");

        await TypeAsync(terminal, "\u0003", until: "^C");

        await TypeAsync(terminal, "echo code $?.\n", until: "code 130.");
        Assert.Equal(0, await QueuedAsync());
        Assert.DoesNotContain("too late", Output, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Ctrl_Z_suspends_even_a_command_that_ignores_it_and_fg_continues_it()
    {
        Write("job.sh", $"trap '' TSTP; echo $$ >worker; {RunUntilSignaled}; echo done.");
        Process terminal = await TypeAtTerminalAsync($"{string.Join(' ', Lock())} sh job.sh");
        await UntilOutputContainsAsync("began");

        await TypeAsync(terminal, "\u001a", until: "Stopped");

        await RealCluster.UntilAsync(() => Task.FromResult(StateOf("worker") is 'T' or 'D'));
        Write("end", "");
        await TypeAsync(terminal, "fg; echo code $?.\n", until: "code 0.");
        Assert.Contains("done.", Output, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Ctrl_Z_does_not_hang_a_terminal_that_has_no_shell()
    {
        Write("job.sh", "trap 'echo continued; exit 7' CONT; echo began; while [ -e $PWD ]; do sleep 0.05 & wait $!; done");
        Process terminal = Start(["TERM=dumb", "SHELL=/bin/sh", "script", "-qec", $"exec {string.Join(' ', Lock())} sh job.sh", "/dev/null"]);
        await UntilOutputContainsAsync("began");

        await TypeAsync(terminal, "\u001a", until: "continued");

        Assert.Equal(7, await ExitCodeAsync(terminal));
    }

    [Fact]
    public async Task A_command_that_is_suspended_for_longer_than_its_lock_lasts_is_killed_before_it_can_resume()
    {
        Write("job.sh", $"trap '' TSTP; {TwoProcesses}");
        Process terminal = await TypeAtTerminalAsync($"{RealNode.Executable} lock {_name} --ttl 5 -- sh job.sh");
        await UntilOutputContainsAsync("began");

        await TypeAsync(terminal, "\u001a", until: "Stopped");

        await RealCluster.UntilAsync(async () => StateOf("worker") is null && await QueuedAsync() == 0);
        await TypeAsync(terminal, "fg; echo code $?.\n", until: "code 3.");
        Assert.DoesNotContain("too late", Output, StringComparison.Ordinal);
    }

    public void Dispose()
    {
        foreach (Process process in _started.Keys)
        {
            process.Kill(entireProcessTree: true);
            process.Dispose();
        }

        _directory.Delete(recursive: true);
    }

    private static async Task SignalAsync(string signal, int process)
    {
        using Process kill = Process.Start("kill", [$"-{signal}", $"{process}"]);
        await kill.WaitForExitAsync();
        Assert.Equal(0, kill.ExitCode);
    }

    /// <summary>Waits for the exit, and also for the end of the output, which every process of the job holds open.</summary>
    private async Task<int> ExitCodeAsync(Process process)
    {
        await Task.WhenAll(process.WaitForExitAsync(), _started[process]).WaitAsync(RealCluster.WaitLimit);
        return process.ExitCode;
    }

    private string[] Lock(params string[] options) => [RealNode.Executable, "lock", _name, "--ttl", "600", "--timeout", "60", .. options, "--"];

    private Process Shell(string script) => Start([.. Lock(), "sh", "-c", script]);

    /// <summary>Starts a process with default signal handling. A test host ignores SIGPIPE, and in the background also SIGINT and SIGQUIT.</summary>
    private Process Start(string[] command)
    {
        Process process = Process.Start(new ProcessStartInfo("env", ["--default-signal", .. command])
        {
            WorkingDirectory = _directory.FullName,
            RedirectStandardInput = true,
            RedirectStandardOutput = true,
            RedirectStandardError = true,
            Environment =
            {
                ["DENGINE_ENDPOINTS"] = node.Address,
                ["DENGINE_USER"] = "app",
                ["DENGINE_PASSWORD"] = SecuredNode.PasswordOf("app"),
                ["LC_ALL"] = "C",
            },
        })!;
        _started[process] = Task.WhenAll(ReadOutputAsync(process.StandardOutput), ReadOutputAsync(process.StandardError));
        return process;
    }

    private async Task ReadOutputAsync(StreamReader output)
    {
        char[] piece = new char[4096];
        while (await output.ReadAsync(piece) is > 0 and int length)
        {
            lock (_output) _output.Append(piece, 0, length);
        }
    }

    /// <summary>Types a line into a shell with job control, on a terminal of its own.</summary>
    private async Task<Process> TypeAtTerminalAsync(string line)
    {
        Process terminal = Start(["TERM=dumb", "HISTFILE=", "SHELL=/bin/sh", "script", "-qc", "exec bash --norc --noediting -i", "/dev/null"]);
        await terminal.StandardInput.WriteLineAsync(line);
        return terminal;
    }

    private async Task TypeAsync(Process terminal, string keys, string until)
    {
        await terminal.StandardInput.WriteAsync(keys);
        await UntilOutputContainsAsync(until);
    }

    private Task UntilOutputContainsAsync(string text) =>
        Waiting.UntilAsync(() => Output.Contains(text, StringComparison.Ordinal), () => $"no process says \"{text}\": {Output}");

    private async Task<int> QueuedAsync() => (await Store.ScanAsync($"{_name}/")).Entries.Count;

    private string PathOf(string file) => Path.Combine(_directory.FullName, file);

    private void Write(string file, string text) => File.WriteAllText(PathOf(file), text);

    private int IdOf(string file) => int.Parse(File.ReadAllText(PathOf(file)), CultureInfo.InvariantCulture);

    /// <summary>Returns the state, as ps shows it, of the process whose id is in the file, or null if the process has ended.</summary>
    private char? StateOf(string file)
    {
        int id = IdOf(file);
        try
        {
            return File.ReadAllText($"/proc/{id}/stat").Split(") ")[1][0] is not 'Z' and var state ? state : null;
        }
        catch (IOException)
        {
            return null;
        }
    }
}
