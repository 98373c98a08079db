using System.ComponentModel;

namespace DEngine.Server.CommandLine.Locks;

/// <summary>The command of <c>dengine lock</c> with all that it starts, as the holder sees it. The holder passes signals on; the supervisor kills.</summary>
internal sealed class Job(SupervisorLink supervisor, SignalQueue signals, CancellationToken lost) : IDisposable
{
    /// <summary>Many programs skip their cleanup at a second signal, so they get this time for the first.</summary>
    private static readonly TimeSpan CleanupTime = TimeSpan.FromSeconds(2);

    private static readonly TimeSpan GraceTime = TimeSpan.FromSeconds(10);

    /// <summary>For a program to restore the terminal before it is stopped.</summary>
    private static readonly TimeSpan SuspensionTime = TimeSpan.FromMilliseconds(200);

    private readonly GroupWitness _witness = new();
    private readonly HashSet<int> _passed = [];

    /// <summary>The command's process id, while it runs.</summary>
    private int? _command;

    /// <summary>Whether SIGINT has come.</summary>
    public bool WasInterrupted => _passed.Contains(Signals.Interrupt);

    /// <returns>The command's exit code; null: the job has been killed, for the lock was lost or the supervisor has died.</returns>
    /// <exception cref="Win32Exception">The command cannot be run.</exception>
    public async Task<int?> RunAsync(string[] words, byte[][] environment, KeyLease lease)
    {
        // If the supervisor dies, the job falls to this process. Earlier children, as of a shell that has replaced itself with this program, are spared.
        int[] strangers = ProcessTree.ChildrenOf(Environment.ProcessId);
        ProcessTree.AdoptOrphans();
        signals.Catch([.. Signals.Suspending, Signals.Continue]);
        supervisor.Start(words, environment, lease);
        _command = await supervisor.ReadAsync().ConfigureAwait(false);
        if (_command < 0) throw new Win32Exception(-_command.Value);

        // A signal to the group before this moment may have missed the command.
        _witness.Collect().Clear();
        Task<int?> exitCode = supervisor.ReadAsync();
        if (await ServeUntilAsync(exitCode).ConfigureAwait(false) && await exitCode.ConfigureAwait(false) is { } code)
        {
            // A signal to the group may end the command before this process has handled it.
            _passed.UnionWith(_witness.Collect());
            _command = null;

            // A command that ends by itself may mean to leave something running. One that a signal has ended leaves the rest of its work.
            if (Signals.MayHaveCaused(code) || _passed.Any(Signals.AsksToEnd)) await AskRestToEndAsync().ConfigureAwait(false);
            else supervisor.Leave();
        }

        bool isLost = lost.IsCancellationRequested;
        supervisor.Dispose();
        await supervisor.Exited.ConfigureAwait(false);
        if (supervisor.HasDied)
        {
            _witness.Dispose();
            ProcessTree.KillDescendants(_command, strangers);
        }

        return isLost || supervisor.ExitCode != 0 ? null : await exitCode.ConfigureAwait(false);
    }

    public void Dispose() => _witness.Dispose();

    private async Task AskRestToEndAsync()
    {
        if (!_passed.Contains(Signals.Terminate) && await ServeUntilAsync(Task.Delay(CleanupTime)).ConfigureAwait(false)) SendToAll(Signals.Terminate);
        _ = await ServeUntilAsync(Task.Delay(GraceTime)).ConfigureAwait(false);
    }

    /// <summary>Passes signals on until the task or the supervisor ends.</summary>
    /// <returns>False: the lock was lost.</returns>
    private async Task<bool> ServeUntilAsync(Task task)
    {
        Task over = Task.WhenAny(task, supervisor.Exited, Task.Delay(Timeout.Infinite, lost));
        while (!lost.IsCancellationRequested)
        {
            if (signals.Arrived.TryRead(out int signal))
            {
                if (signal != Signals.Continue) Pass(signal);
                if (Signals.Suspending.Contains(signal)) await SuspendAsync(signal).ConfigureAwait(false);
            }
            else if (over.IsCompleted) return true;
            else _ = await Task.WhenAny(over, signals.Arrived.WaitToReadAsync().AsTask()).ConfigureAwait(false);
        }

        return false;
    }

    private void Pass(int signal)
    {
        _ = _passed.Add(signal);

        // A signal to the whole process group has reached the job already, unless the command has made a group of its own, as timeout does.
        if (_witness.Take(signal) && (_command is not { } command || ProcessTree.GroupOf(command) == ProcessTree.GroupOf(0))) return;

        // A shell runs its trap only when its present command has ended.
        if (Signals.AsksToEnd(signal)) SendToAll(signal);
        else if (_command is { } running) Signals.Send([running], signal);
    }

    /// <summary>The lease is not renewed while this process is suspended. If that lasts, the supervisor's deadline passes.</summary>
    private async Task SuspendAsync(int signal)
    {
        await Task.Delay(SuspensionTime).ConfigureAwait(false);
        Array.ForEach(Roots(), ProcessTree.Freeze);

        // Further requests to suspend the job are met by this one. Any other signal may have continued the job, or may tell it to end.
        while (signals.Arrived.TryPeek(out int next) && Signals.Suspending.Contains(next) && signals.Arrived.TryRead(out _)) _ = _witness.Take(next);
        if (signals.Arrived.Count == 0) Signals.SuspendSelf(signal);
        SendToAll(Signals.Continue);
    }

    private void SendToAll(int signal) => Signals.Send([.. Roots().SelectMany(ProcessTree.WithDescendants)], signal);

    private int[] Roots() => supervisor.Exited.IsCompleted ? [] : [.. ProcessTree.ChildrenOf(supervisor.Id).Union(_command is { } command ? [command] : [])];
}
