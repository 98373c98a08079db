using DEngine.Core.Nodes;
using DEngine.Engine;
using DEngine.Runtime.EventLoop;
using DEngine.Threads;

namespace DEngine;

public sealed partial class EmbeddedEngine
{
    private static readonly TimeSpan DirectoryCheckInterval = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan RescuePause = TimeSpan.FromMilliseconds(20);
    private static readonly TimeSpan RescuePatience = TimeSpan.FromSeconds(20);

    private readonly CancellationTokenSource _stopsWatching = new();

    /// <summary>Set by a timer, and when the node has learnt something that belongs into its identity.</summary>
    private readonly AsyncSignal<RealThreads> _directoryDue = new();
    private Task _watching = Task.CompletedTask;

    /// <summary>
    /// A file stays writable when its directory has been removed or another one mounted over it, so no write would ever say so: what is acknowledged from
    /// then on is gone with the process (Z9).
    /// </summary>
    private async Task WatchDirectoryAsync()
    {
        using var timer = new Timer(_ => _directoryDue.Set(), null, DirectoryCheckInterval, DirectoryCheckInterval);
        using CancellationTokenRegistration stop = _stopsWatching.Token.Register(_directoryDue.Set);
        var quota = new QuotaLog(_log, NodeId, _loop.Counters[NodeNumber.LastIndex]);
        try
        {
            while (true)
            {
                await _directoryDue.WaitAsync().ConfigureAwait(false);
                _stopsWatching.Token.ThrowIfCancellationRequested();
                if (_storage.FindFault() is not { } fault)
                {
                    if (await EndsForLostFileAsync().ConfigureAwait(false)) return;
                    UpdateIdentity();
                    quota.Check(_loop.Counters, _clock.Now);
                    continue;
                }

                OnFatal(DirectoryFault(fault));
                return;
            }
        }
        catch (OperationCanceledException)
        {
            // The node stops, and must not take a loss of the last second for a clean end.
            if (_storage.FindFault() is null && !await EndsForLostFileAsync().ConfigureAwait(false)) UpdateIdentity();
        }
    }

    private IOException DirectoryFault(string fault, Exception? cause = null) => new(
        $"The data directory {DataDirectory} {fault}: what this node writes would not be found by its next start. Put the directory back where it was and start the "
        + $"node again. If it is lost, start the node with an empty one and say 'dengine replace {NodeId}' to the cluster.", cause);

    /// <summary>The thread of the log or of the snapshots may miss the directory before the watch does.</summary>
    private Exception NameLostDirectory(Exception error) =>
        error is DriveNotFoundException or DirectoryNotFoundException or FileNotFoundException && _storage.FindFault() is { } fault ? DirectoryFault(fault, error) : error;

    /// <summary>The same program may have done it on every node, so that memory has the last copy: it goes into a snapshot before the node ends.</summary>
    private async Task<bool> EndsForLostFileAsync()
    {
        if (_storage.FindLostFile() is not { } file) return false;
        string unnoted = _storage.TryNoteLostFile() ? "" : " Do not start the node on this directory again.";
        try
        {
            long applied = await _loop.CallAsync(static (node, now) =>
            {
                node.BeginStopping(now);
                return node.AppliedIndex;
            }).ConfigureAwait(false);
            TimeSpan deadline = _clock.Now + RescuePatience;
            while (_clock.Now < deadline && await _loop.CallAsync((node, _) => IsSaving(node, applied)).ConfigureAwait(false))
                await Task.Delay(RescuePause).ConfigureAwait(false);
        }
        catch (ObjectDisposedException)
        {
            // The loop has ended already.
        }

        OnFatal(new IOException(
            $"Another program has deleted, renamed or replaced {file} in {DataDirectory}: what this node has written since is not in that directory. Its newest snapshot ends at entry "
            + $"{_loop.Counters[NodeNumber.SnapshotIndex]}.{unnoted} {LostLogNote.WhatToDo}"));
        return true;
    }

    private static bool IsSaving(Node node, long index)
    {
        if (node.Raft.Snapshot.Last.Index >= index) return false;
        node.SaveSnapshot();
        return true;
    }

    private void UpdateIdentity()
    {
        try
        {
            _storage.RememberLogins();
            _storage.RememberPromises();
        }
        catch (IOException)
        {
            // The disk may be full. The next check tries again, and a longer promise does no harm meanwhile.
        }
    }

    private async Task StopWatchingDirectoryAsync()
    {
        await _stopsWatching.CancelAsync().ConfigureAwait(false);
        await _watching.ConfigureAwait(false);
        _stopsWatching.Dispose();
    }
}
