using System.Diagnostics;

namespace DEngine.Server.CommandLine.Locks;

/// <summary>The command of <c>dengine lock</c>, with all that it starts. It gets the signals of this process, and does not run without the lock.</summary>
internal sealed class Job : IDisposable
{
    /// <summary>Of the time to live, as the lease itself counts it.</summary>
    private const double TrustedShare = 0.9;

    /// <summary>No event tells of an adopted process, or of its end.</summary>
    private static readonly TimeSpan AdoptionInterval = TimeSpan.FromSeconds(1), EndInterval = TimeSpan.FromMilliseconds(20);

    /// <summary>Many programs skip their cleanup at a second signal, so they get this time for the first.</summary>
    private static readonly TimeSpan CleanupTime = TimeSpan.FromSeconds(2);

    private static readonly TimeSpan GraceTime = TimeSpan.FromSeconds(10);

    /// <summary>For a program to restore the terminal before it is stopped.</summary>
    private static readonly TimeSpan SuspensionTime = TimeSpan.FromMilliseconds(200);

    private readonly IKeyValueClient _client;
    private readonly KeyLease _lease;
    private readonly SignalQueue _signals;
    private readonly CancellationTokenSource _lost;
    private readonly JobGuard _guard;

    /// <summary>A kill of the whole process group ends the other guard too, and misses a command that has a group of its own, as under <c>timeout</c>.</summary>
    private readonly JobGuard _outerGuard;
    private readonly ProcessTree _tree;
    private readonly HashSet<int> _passed = [];

    /// <exception cref="System.ComponentModel.Win32Exception">The command cannot be run.</exception>
    public Job(Func<Process> start, IKeyValueClient client, KeyLease lease, KeyLock held, SignalQueue signals)
    {
        (_client, _lease, _signals) = (client, lease, signals);
        if (!OperatingSystem.IsWindows()) signals.Catch([.. Signals.Suspending, Signals.Continue]);
        (_guard, _outerGuard) = (new JobGuard(), new JobGuard(leavesGroup: true));
        var mark = new JobMark();
        _guard.Expect(mark);
        _outerGuard.Expect(mark);
        try
        {
            _tree = new ProcessTree(() => mark.StartMarked(start));
        }
        catch
        {
            _guard.Dispose();
            _outerGuard.Dispose();
            throw;
        }

        Guard([_tree.Child.Id]);
        _guard.ForgetSignals();
        _lost = CancellationTokenSource.CreateLinkedTokenSource(held.Lost);
    }

    /// <summary>Whether SIGINT has come, and has ended the command.</summary>
    public bool WasInterrupted => _passed.Contains(Signals.Interrupt) && _tree.Child.ExitCode == Signals.ExitCodeBase + Signals.Interrupt;

    /// <returns>The command's exit code; null: the lock was lost, and the job has been killed.</returns>
    public async Task<int?> WaitAsync()
    {
        Task exited = _tree.Child.WaitForExitAsync(_lost.Token);
        await ServeUntilAsync(() => exited.IsCompleted, exited, AdoptionInterval).ConfigureAwait(false);

        // A command that ends by itself may mean to leave something running. One that a signal has ended leaves the rest of its work.
        if (!_lost.IsCancellationRequested && (Signals.MayHaveCaused(_tree.Child.ExitCode) || _passed.Any(Signals.AsksToEnd)))
        {
            if (!_passed.Contains(Signals.Terminate))
            {
                await ServeRestAsync(CleanupTime).ConfigureAwait(false);
                if (!_lost.IsCancellationRequested) _tree.Send(Signals.Terminate);
            }

            await ServeRestAsync(GraceTime).ConfigureAwait(false);
            await KillAsync().ConfigureAwait(false);
        }

        bool isLost = _lost.IsCancellationRequested;
        if (isLost) await KillAsync().ConfigureAwait(false);
        Guard([]);
        return isLost ? null : _tree.Child.ExitCode;
    }

    public void Dispose()
    {
        _guard.Dispose();
        _outerGuard.Dispose();
        _tree.Dispose();
        _lost.Dispose();
    }

    /// <summary>The outer guard also gets what has left the group below a root: when it acts, that root may be dead already.</summary>
    private void Guard(int[] roots)
    {
        _guard.Watch(roots);
        _outerGuard.Watch(OperatingSystem.IsWindows() ? [] : [.. roots.Union(ProcessTree.OutsideGroup(roots))]);
    }

    private async Task ServeRestAsync(TimeSpan time)
    {
        long began = Stopwatch.GetTimestamp();
        await ServeUntilAsync(() => _tree.Roots().Length == 0 || Stopwatch.GetElapsedTime(began) > time, wake: null, EndInterval).ConfigureAwait(false);
    }

    /// <summary>Passes signals on until the condition holds or the lock is lost.</summary>
    private async Task ServeUntilAsync(Func<bool> isOver, Task? wake, TimeSpan interval)
    {
        while (!_lost.IsCancellationRequested)
        {
            Guard(_tree.Roots());
            if (_signals.Arrived.TryRead(out int signal))
            {
                if (Signals.Suspending.Contains(signal)) await SuspendAsync(signal).ConfigureAwait(false);
                else if (signal != Signals.Continue) Pass(signal);
                continue;
            }

            if (isOver()) return;
            using CancellationTokenSource round = CancellationTokenSource.CreateLinkedTokenSource(_lost.Token);
            round.CancelAfter(interval);
            Task arrived = _signals.Arrived.WaitToReadAsync(round.Token).AsTask();
            await Task.WhenAny(arrived, wake ?? arrived).ConfigureAwait(false);
            await round.CancelAsync().ConfigureAwait(false);
        }
    }

    private void Pass(int signal)
    {
        _ = _passed.Add(signal);

        // What went to the whole process group, as Ctrl+C does, has reached the job already.
        if (_guard.TakeGroupSignal(signal) && !_tree.HasChildLeftGroup) return;

        // A shell runs its trap only when its present command has ended.
        if (Signals.AsksToEnd(signal)) _tree.Send(signal);
        else if (!_tree.Child.HasExited) Signals.Send([_tree.Child.Id], signal);
    }

    /// <summary>
    /// No renewal is sent while this process is suspended, and a shell continues the job together with it, before it could look at the lock. So the guard
    /// kills the job before the lease can end.
    /// </summary>
    private async Task SuspendAsync(int signal)
    {
        Pass(signal);
        await Task.Delay(SuspensionTime).ConfigureAwait(false);
        _tree.Freeze();
        if (await RenewAsync().ConfigureAwait(false) is not { } renewedAt) return;
        TimeSpan trusted = _lease.TimeToLive * TrustedShare;
        Guard(_tree.Roots());
        _guard.Arm(trusted - Stopwatch.GetElapsedTime(renewedAt));

        // Meanwhile the job may have been continued, or told to end. Further requests to suspend it are met by this one.
        List<int> meanwhile = [];
        while (_signals.Arrived.TryRead(out int next)) meanwhile.Add(next);
        if (meanwhile.TrueForAll(Signals.Suspending.Contains)) Signals.SuspendSelf(signal);

        _guard.Disarm();
        if (Stopwatch.GetElapsedTime(renewedAt) >= trusted) await _lost.CancelAsync().ConfigureAwait(false);
        if (_lost.IsCancellationRequested) return;
        _tree.Send(Signals.Continue);
        foreach (int next in meanwhile)
        {
            if (Signals.Suspending.Contains(next)) _ = _guard.TakeGroupSignal(next);
            else if (next != Signals.Continue) Pass(next);
        }
    }

    /// <returns>When a renewal that succeeded was sent; null: the lock is lost.</returns>
    private async Task<long?> RenewAsync()
    {
        for (; !_lost.IsCancellationRequested; await Task.Delay(EndInterval).ConfigureAwait(false))
        {
            long sentAt = Stopwatch.GetTimestamp();
            try
            {
                if (await _client.RenewLeaseAsync(_lease.Id, _lost.Token).ConfigureAwait(false) is not null) return sentAt;
                await _lost.CancelAsync().ConfigureAwait(false);
            }
            catch (Exception e) when (e is DEngineException or OperationCanceledException)
            {
                // If this lasts, the lease is lost.
            }
        }

        return null;
    }

    /// <summary>It waits for a process that it may not kill, and looks less often then.</summary>
    private async Task KillAsync()
    {
        for (int round = 1; _tree.Roots() is { Length: > 0 } roots; round++)
        {
            Guard(roots);
            _tree.Kill();
            await Task.Delay(round < 10 ? EndInterval : AdoptionInterval).ConfigureAwait(false);
        }
    }
}
