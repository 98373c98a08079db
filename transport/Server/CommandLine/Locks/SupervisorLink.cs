using System.ComponentModel;
using System.Diagnostics;
using System.IO.Pipes;

namespace DEngine.Server.CommandLine.Locks;

/// <summary>The holder's side of a <see cref="Supervisor"/>.</summary>
internal sealed class SupervisorLink : IDisposable
{
    private readonly Lock _gate = new();
    private readonly BinaryWriter _orders;
    private readonly BinaryReader _reports;
    private readonly Process _process;

    /// <summary>Starts the supervisor. That is done before the wait for the lock, during which an update may replace this program's files.</summary>
    /// <exception cref="Win32Exception">It cannot be started.</exception>
    public SupervisorLink()
    {
        AnonymousPipeServerStream orders = new(PipeDirection.Out, HandleInheritability.Inheritable);
        AnonymousPipeServerStream reports = new(PipeDirection.In, HandleInheritability.Inheritable);
        (_orders, _reports) = (new BinaryWriter(orders), new BinaryReader(reports));

        // This path also keeps "dengine" out of the supervisor's command line, where pkill -f would find it.
        string program = File.Exists("/proc/self/exe") ? "/proc/self/exe" : Environment.ProcessPath!;
        string[] assembly = Path.GetFileName(Environment.ProcessPath) == "dotnet" ? [Environment.GetCommandLineArgs()[0]] : [];
        _process = Signals.StartWithSignalsBlocked(
            new(program, [.. assembly, Supervisor.Name, orders.GetClientHandleAsString(), reports.GetClientHandleAsString()]));
        orders.DisposeLocalCopyOfClientHandle();
        reports.DisposeLocalCopyOfClientHandle();
        Exited = _process.WaitForExitAsync();
    }

    public int Id => _process.Id;

    public Task Exited { get; }

    public int ExitCode => _process.ExitCode;

    /// <summary>Whether it has ended without having done its work, as by <c>kill -9</c>.</summary>
    public bool HasDied => _process is { HasExited: true, ExitCode: not (0 or Supervisor.MissedDeadline) };

    /// <summary>Has the command started. From then on, each renewal of the lease moves the deadline.</summary>
    public void Start(string[] words, byte[][] environment, KeyLease lease) => Send(() =>
    {
        _orders.Write(words.Length);
        Array.ForEach(words, _orders.Write);
        _orders.Write(environment.Length);
        foreach (byte[] variable in environment)
        {
            _orders.Write(variable.Length);
            _orders.Write(variable);
        }

        void WriteDeadline() => _orders.Write(Supervisor.NowMs + (long)lease.TrustLeft.TotalMilliseconds);
        lease.Renewed += () => Send(WriteDeadline);
        WriteDeadline();
    });

    /// <returns>The next report; null: the supervisor has ended.</returns>
    public Task<int?> ReadAsync() => Task.Factory.StartNew(
        () => _reports.ReadBytes(sizeof(int)) is { Length: sizeof(int) } report ? BitConverter.ToInt32(report) : (int?)null,
        CancellationToken.None, TaskCreationOptions.LongRunning, TaskScheduler.Default);

    public void Leave() => Send(() => _orders.Write((long)Supervisor.Leave));

    /// <summary>Closes the pipe, as this process's death would. The supervisor kills what still runs, and ends.</summary>
    public void Dispose()
    {
        Send(_orders.Dispose);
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
            // The supervisor has ended, or has been told to.
        }
    }
}
