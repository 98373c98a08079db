using System.ComponentModel;
using System.Diagnostics;
using System.IO.Pipes;

namespace DEngine.Server.CommandLine.Locks;

/// <summary>The lock holder's connection to its <see cref="Supervisor"/>.</summary>
internal sealed class SupervisorLink : IDisposable
{
    private readonly Lock _gate = new();
    private readonly BinaryWriter _commands;
    private readonly BinaryReader _reports;
    private readonly Process _process;

    /// <summary>
    /// Starts the supervisor. This is done before waiting for the lock, because an update may replace this executable's files during the wait.
    /// </summary>
    /// <exception cref="Win32Exception">The supervisor cannot be started.</exception>
    public SupervisorLink()
    {
        AnonymousPipeServerStream commands = new(PipeDirection.Out, HandleInheritability.Inheritable);
        AnonymousPipeServerStream reports = new(PipeDirection.In, HandleInheritability.Inheritable);
        (_commands, _reports) = (new BinaryWriter(commands), new BinaryReader(reports));

        // This path also keeps "dengine" out of the supervisor's command line, where pkill -f would find it.
        string program = File.Exists("/proc/self/exe") ? "/proc/self/exe" : Environment.ProcessPath!;
        string[] assembly = Path.GetFileName(Environment.ProcessPath) == "dotnet" ? [Environment.GetCommandLineArgs()[0]] : [];
        _process = Signals.StartWithSignalsBlocked(
            new(program, [.. assembly, Supervisor.Name, commands.GetClientHandleAsString(), reports.GetClientHandleAsString()]));
        commands.DisposeLocalCopyOfClientHandle();
        reports.DisposeLocalCopyOfClientHandle();
        Exited = _process.WaitForExitAsync();
    }

    public int Id => _process.Id;

    public Task Exited { get; }

    public int ExitCode => _process.ExitCode;

    /// <summary>Whether the supervisor exited without finishing its work, for example after <c>kill -9</c>.</summary>
    public bool HasDied => _process is { HasExited: true, ExitCode: not (0 or Supervisor.MissedDeadline) };

    /// <summary>Tells the supervisor to start the command. From then on, each renewal of the lease extends the deadline.</summary>
    public void Start(string[] words, byte[][] environment, KeyLease lease) => Send(() =>
    {
        _commands.Write(words.Length);
        Array.ForEach(words, _commands.Write);
        _commands.Write(environment.Length);
        foreach (byte[] variable in environment)
        {
            _commands.Write(variable.Length);
            _commands.Write(variable);
        }

        void WriteDeadline() => _commands.Write(Supervisor.NowMs + (long)lease.TimeUntilLost.TotalMilliseconds);
        lease.Renewed += () => Send(WriteDeadline);
        WriteDeadline();
    });

    /// <returns>The supervisor's next report, or null if it has exited.</returns>
    public Task<int?> ReadAsync() => Task.Factory.StartNew(
        () => _reports.ReadBytes(sizeof(int)) is { Length: sizeof(int) } report ? BitConverter.ToInt32(report) : (int?)null,
        CancellationToken.None, TaskCreationOptions.LongRunning, TaskScheduler.Default);

    public void Leave() => Send(() => _commands.Write((long)Supervisor.Leave));

    /// <summary>Closes the pipe, as the death of this process would. The supervisor then kills whatever is still running, and exits.</summary>
    public void Dispose()
    {
        Send(_commands.Dispose);
        if (!_process.HasExited) Signals.Send([Id], Signals.Continue);
    }

    private void Send(Action write)
    {
        try
        {
            lock (_gate) write();
        }
        catch (Exception e) when (e is IOException or ObjectDisposedException)
        {
            // The supervisor has exited, or has already been told to exit.
        }
    }
}
