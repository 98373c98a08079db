using System.Diagnostics;
using System.Globalization;
using System.Text;
using DEngine.Protocol.Primitives;

namespace DEngine.Server.Tests.Processes;

/// <summary>
/// One <c>dengine start</c> as a real process, which is killed by its id and never by name. A test that expects it to exit by itself calls
/// <see cref="WaitForExitAsync"/>. Any other unrequested exit fails the test.
/// </summary>
internal sealed class RealNode : IDisposable
{
    /// <summary>The published server if <c>.ci/test.sh</c> names one, which starts in half the time, or else the one built with the tests.</summary>
    public static readonly string Executable =
        Environment.GetEnvironmentVariable("DENGINE_PROGRAM") is { Length: > 0 } published ? published : Path.Combine(AppContext.BaseDirectory, "dengine");

    /// <summary>Whether the server was compiled with Native AOT, and so has no assembly next to it.</summary>
    public static readonly bool IsNative = !File.Exists($"{Executable}.dll");

    private readonly Process _process;
    private readonly StringBuilder _output = new();

    /// <summary>Whether the test has sent a signal that ends the process.</summary>
    private bool _isSignalled;
    private bool _isEndAwaited;
    private bool _isDisposed;
    private int? _unaskedExitCode;

    /// <param name="config">The path of the node's configuration.</param>
    /// <param name="around">A wrapper program that runs the node, and its arguments. If empty, the node is run directly.</param>
    public RealNode(string config, params string[] around)
        : this(config, around, isTemporary: false)
    {
    }

    /// <summary>Starts a node. A temporary one does not wait for former peers before it forms a cluster.</summary>
    public RealNode(string config, string[] around, bool isTemporary)
        : this([.. around, Executable, "start", $"CONFIG_PATH={config}"], isTemporary ? ("DENGINE_FIRST_START", "temporary") : null)
    {
    }

    private RealNode(string[] command, (string Name, string Value)? environment)
    {
        ProcessStartInfo start = new(command[0], command[1..]) { RedirectStandardOutput = true, RedirectStandardError = true };

        // Most nodes of a test live for seconds: recompiling their hot methods would be a third of their CPU time.
        if (!TestSize.IsFull) start.Environment["DOTNET_TC_CallCounting"] = "0";
        if (environment is { } variable) start.Environment[variable.Name] = variable.Value;
        _process = Process.Start(start)!;
        _process.OutputDataReceived += (_, line) => OnOutputLine(line.Data);
        _process.ErrorDataReceived += (_, line) => OnOutputLine(line.Data);
        _process.BeginOutputReadLine();
        _process.BeginErrorReadLine();
        string config = Array.Find(command, argument => argument.StartsWith("CONFIG_PATH=", StringComparison.Ordinal)) ?? command[0];
        string name = $"{Path.GetFileNameWithoutExtension(config)}-pid{Id}";
        string? Describe() =>
            DescribeUnexpectedFailure() is { } mishap
                ? $"The process {name} {mishap}. Its last lines:\n{string.Join('\n', Output.Split('\n').TakeLast(12))}"
                : null;
        NodeWatch.Add(name, () => Output, Describe, isRunning: () => !_isDisposed && !_isSignalled && !_process.HasExited);
    }

    /// <summary>Starts a node with an environment variable, and settings that override the configuration, such as <c>cluster.node_id=2</c>.</summary>
    public static RealNode Override(string config, string[] settings, (string Name, string Value)? environment = null) =>
        new([Executable, "start", $"CONFIG_PATH={config}", .. settings], environment);

    /// <summary>Runs another program, with its arguments.</summary>
    public static RealNode Run(params string[] command) => new(command, environment: null);

    /// <summary>The process id.</summary>
    public int Id => _process.Id;

    public string Output
    {
        get
        {
            lock (_output) return _output.ToString();
        }
    }

    public bool HasExited => _process.HasExited;

    /// <summary>Waits for text in the output, which lags the event it reports. Unlike the log file, it has no lines of earlier runs.</summary>
    public Task UntilOutputContainsAsync(string text) =>
        Waiting.UntilAsync(() => Output.Contains(text, StringComparison.Ordinal), () => $"the node does not say \"{text}\": {Output}");

    /// <summary>Kills the process, as kill -9 does.</summary>
    public async Task KillAsync()
    {
        OnEnding();
        _process.Kill();
        await _process.WaitForExitAsync();
    }

    /// <summary>Sends SIGTERM, and returns the exit code.</summary>
    public async Task<int> TerminateAsync()
    {
        await SignalAsync("TERM");
        return await ExitCodeAsync();
    }

    /// <summary>Sends SIGTERM to a node that runs under a wrapper program, which exits with it, and returns the exit code.</summary>
    public async Task<int> TerminateTracedAsync()
    {
        await SignalChildAsync("TERM");
        return await ExitCodeAsync();
    }

    /// <summary>Sends a signal to a node that runs under a wrapper program.</summary>
    public async Task SignalChildAsync(string name)
    {
        if (name is "TERM" or "INT" or "KILL") OnEnding();
        string child = await File.ReadAllTextAsync($"/proc/{_process.Id}/task/{_process.Id}/children");
        using Process kill = Process.Start("kill", [$"-{name}", child.Trim()]);
        await kill.WaitForExitAsync();
        Assert.Equal(0, kill.ExitCode);
    }

    /// <summary>Waits until the process exits, by itself or because of a signal, and returns the exit code.</summary>
    /// <param name="timeout">How long to wait, or null for <see cref="Waiting.Limit"/>.</param>
    public Task<int> WaitForExitAsync(TimeSpan? timeout = null)
    {
        _isEndAwaited = true;
        return ExitCodeAsync(timeout);
    }

    /// <summary>Sends a signal. STOP pauses the process with its connections open, and CONT resumes it.</summary>
    public async Task SignalAsync(string name)
    {
        if (name is "TERM" or "INT" or "KILL") OnEnding();
        using Process kill = Process.Start("kill", [$"-{name}", $"{_process.Id}"]);
        await kill.WaitForExitAsync();
        Assert.Equal(0, kill.ExitCode);

        // The process stops only when its first thread gets a core. Until then the other threads keep responding.
        if (name == "STOP" && OperatingSystem.IsLinux()) await Waiting.UntilAsync(HasStoppedAsync);

        async Task<bool> HasStoppedAsync() =>
            _process.HasExited || (await File.ReadAllTextAsync($"/proc/{_process.Id}/status")).Contains("State:\tT", StringComparison.Ordinal);
    }

    /// <summary>The peak resident memory in bytes, or null if the system does not report it.</summary>
    public long? PeakMemory
    {
        get
        {
            string status = $"/proc/{_process.Id}/status";
            if (!File.Exists(status)) return null;
            string peak = File.ReadLines(status).First(line => line.StartsWith("VmHWM:", StringComparison.Ordinal));
            return long.Parse(peak.Split(' ', StringSplitOptions.RemoveEmptyEntries)[^2], CultureInfo.InvariantCulture) * 1024;
        }
    }

    /// <summary>The number of open files and connections.</summary>
    public int Descriptors => Directory.GetFileSystemEntries($"/proc/{_process.Id}/fd").Length;

    /// <summary>Resets <see cref="PeakMemory"/>, and returns the current resident memory.</summary>
    public long ResetPeakMemory()
    {
        File.WriteAllText($"/proc/{_process.Id}/clear_refs", "5");
        return PeakMemory!.Value;
    }

    public void Dispose()
    {
        if (_isDisposed) return;
        OnEnding();
        if (!_process.HasExited) _process.Kill(entireProcessTree: true);
        _isDisposed = true;
        _process.Dispose();
    }

    private async Task<int> ExitCodeAsync(TimeSpan? timeout = null)
    {
        await _process.WaitForExitAsync().WaitAsync(timeout ?? Waiting.Limit);
        return _process.ExitCode;
    }

    private void OnEnding()
    {
        RecordUnrequestedExit();
        _isSignalled = true;
    }

    /// <summary>
    /// Records the exit code if the process has exited without being asked to. After the test has sent a signal, code 0 and the codes of INT, KILL
    /// and TERM are expected. Any other code means a crash during shutdown, and is recorded too.
    /// </summary>
    private void RecordUnrequestedExit()
    {
        if (_isDisposed || !_process.HasExited) return;
        if (!_isSignalled || _process.ExitCode is not (0 or 128 + 2 or 128 + 9 or 128 + 15)) _unaskedExitCode = _process.ExitCode;
    }

    private string? DescribeUnexpectedFailure()
    {
        RecordUnrequestedExit();
        if (Output.Contains(nameof(InvariantViolationException), StringComparison.Ordinal)) return "has broken an invariant";
        if (_isEndAwaited) return null;
        if (_unaskedExitCode is { } code) return $"has ended by itself, with code {code}";

        // A fatal error may not show in the exit code: the test may have killed the process while it was exiting, or it may have failed during a stop.
        // "Cannot go on" is how earlier releases log a fatal error.
        string[] fatal = ["this node has to stop", "Fatal error, the process must exit", "Cannot go on"];
        return fatal.Any(text => Output.Contains(text, StringComparison.Ordinal)) ? "had to stop" : null;
    }

    private void OnOutputLine(string? line)
    {
        if (line is null) return;
        lock (_output) _output.AppendLine(line);
    }
}
