using System.ComponentModel;

namespace DEngine.Server.CommandLine.Locks;

/// <summary>
/// Represents, in the process that holds the lock, the command of <c>dengine lock</c> and all the processes that it starts. The lock holder forwards signals to
/// them, and the supervisor kills them.
/// </summary>
internal sealed class Job(SupervisorLink supervisor, SignalQueue signals, CancellationToken lost) : IDisposable
{
    /// <summary>How long processes get to handle a first signal before SIGTERM is sent. Many programs skip their cleanup on a second signal.</summary>
    private static readonly TimeSpan CleanupTime = TimeSpan.FromSeconds(2);

    private static readonly TimeSpan GraceTime = TimeSpan.FromSeconds(10);

    /// <summary>How long a program gets to restore the terminal before it is suspended.</summary>
    private static readonly TimeSpan SuspensionTime = TimeSpan.FromMilliseconds(200);

    private readonly GroupSignalDetector _signalDetector = new();
    private readonly HashSet<int> _receivedSignals = [];

    /// <summary>The command's process id, while it runs.</summary>
    private int? _command;

    /// <summary>Whether SIGINT has been received.</summary>
    public bool WasInterrupted => _receivedSignals.Contains(Signals.Interrupt);

    /// <returns>The command's exit code, or null if the job was killed because the lock was lost or the supervisor died.</returns>
    /// <exception cref="Win32Exception">The command cannot be run.</exception>
    public async Task<int?> RunAsync(string[] words, byte[][] environment, KeyLease lease)
    {
        // If the supervisor dies, the job is reparented to this process, which kills it. Existing children, such as those of a shell that ran this program with
        // exec, are spared.
        int[] otherChildren = ProcessTree.ChildrenOf(Environment.ProcessId);
        ProcessTree.AdoptOrphans();
        signals.Catch([.. Signals.Suspending, Signals.Continue]);
        supervisor.Start(words, environment, lease);
        _command = await supervisor.ReadAsync().ConfigureAwait(false);
        if (_command < 0) throw new Win32Exception(-_command.Value);

        // Forget the signals that were sent to the group before this moment, because they may have missed the command.
        _signalDetector.Collect().Clear();
        Task<int?> exitCode = supervisor.ReadAsync();
        if (await ServeUntilAsync(exitCode).ConfigureAwait(false) && await exitCode.ConfigureAwait(false) is { } code)
        {
            // A signal to the group may end the command before this process has handled it.
            _receivedSignals.UnionWith(_signalDetector.Collect());
            _command = null;

            // A command that exits by itself may intend to leave processes running. If a signal ended it, the remaining processes are unfinished work, and are
            // asked to exit.
            if (Signals.IsSignalExitCode(code) || _receivedSignals.Any(Signals.IsTerminationRequest)) await TerminateRemainingAsync().ConfigureAwait(false);
            else supervisor.Leave();
        }

        bool isLost = lost.IsCancellationRequested;
        supervisor.Dispose();
        await supervisor.Exited.ConfigureAwait(false);
        if (supervisor.HasDied)
        {
            _signalDetector.Dispose();
            ProcessTree.KillDescendants(_command, otherChildren);
        }

        return isLost || supervisor.ExitCode != 0 ? null : await exitCode.ConfigureAwait(false);
    }

    public void Dispose() => _signalDetector.Dispose();

    private async Task TerminateRemainingAsync()
    {
        if (!_receivedSignals.Contains(Signals.Terminate) && await ServeUntilAsync(Task.Delay(CleanupTime)).ConfigureAwait(false)) SendToAll(Signals.Terminate);
        _ = await ServeUntilAsync(Task.Delay(GraceTime)).ConfigureAwait(false);
    }

    /// <summary>Forwards signals until the task completes or the supervisor exits.</summary>
    /// <returns>False if the lock was lost.</returns>
    private async Task<bool> ServeUntilAsync(Task task)
    {
        Task over = Task.WhenAny(task, supervisor.Exited, Task.Delay(Timeout.Infinite, lost));
        while (!lost.IsCancellationRequested)
        {
            if (signals.Arrived.TryRead(out int signal))
            {
                if (signal != Signals.Continue) ForwardSignal(signal);
                if (Signals.Suspending.Contains(signal)) await SuspendAsync(signal).ConfigureAwait(false);
            }
            else if (over.IsCompleted) return true;
            else _ = await Task.WhenAny(over, signals.Arrived.WaitToReadAsync().AsTask()).ConfigureAwait(false);
        }

        return false;
    }

    private void ForwardSignal(int signal)
    {
        _ = _receivedSignals.Add(signal);

        // A signal to the whole process group has reached the job already, unless the command has made a group of its own, as timeout does.
        if (_signalDetector.Take(signal) && (_command is not { } command || ProcessTree.GroupOf(command) == ProcessTree.GroupOf(0))) return;

        // A signal to terminate goes to all of the job's processes, because a shell runs its trap only after its current command has exited.
        if (Signals.IsTerminationRequest(signal)) SendToAll(signal);
        else if (_command is { } running) Signals.Send([running], signal);
    }

    /// <summary>
    /// Suspends the job and this process. The lease is not renewed in the meantime, so the supervisor's deadline passes if the suspension lasts too long.
    /// </summary>
    private async Task SuspendAsync(int signal)
    {
        await Task.Delay(SuspensionTime).ConfigureAwait(false);
        Array.ForEach(Roots(), ProcessTree.Freeze);

        // This suspension also satisfies further queued requests to suspend. Any other signal may have resumed the job, or may ask it to exit.
        while (signals.Arrived.TryPeek(out int next) && Signals.Suspending.Contains(next) && signals.Arrived.TryRead(out _)) _ = _signalDetector.Take(next);
        if (signals.Arrived.Count == 0) Signals.SuspendSelf(signal);
        SendToAll(Signals.Continue);
    }

    private void SendToAll(int signal) => Signals.Send([.. Roots().SelectMany(ProcessTree.WithDescendants)], signal);

    private int[] Roots() => supervisor.Exited.IsCompleted ? [] : [.. ProcessTree.ChildrenOf(supervisor.Id).Union(_command is { } command ? [command] : [])];
}
