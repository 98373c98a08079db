using System.Diagnostics.CodeAnalysis;
using DEngine.Core.Nodes;
using DEngine.Runtime.EventLoop;
using DEngine.Threads;

namespace DEngine.Engine;

/// <summary>Watches the data directory of a running node, and keeps its identity file up to date.</summary>
/// <param name="context">The node's context.</param>
/// <param name="storage">Checks the files.</param>
/// <param name="loop">Saves the state when a file is lost.</param>
/// <param name="fatal">Receives the error when the directory or a file is lost.</param>
/// <param name="due">Triggers a check. It is set by a timer, and when the node has learned something that belongs in its identity file.</param>
[SuppressMessage("Design", "CA1001", Justification = "StopAsync disposes of the cancellation token source.")]
internal sealed class DirectoryWatch(NodeContext context, EngineStorage storage, NodeLoop loop, FatalErrors fatal, AsyncSignal<RealThreads> due)
{
    /// <summary>How long the node tries to save its state after a file was lost.</summary>
    public static readonly TimeSpan RescueTimeout = TimeSpan.FromSeconds(20);

    private static readonly TimeSpan DirectoryCheckInterval = TimeSpan.FromSeconds(1);

    private readonly CancellationTokenSource _stopsWatching = new();
    private Task _watching = Task.CompletedTask;

    public void Start() => _watching = VitalTask.RunAsync(WatchDirectoryAsync, fatal.Report);

    public async Task StopAsync()
    {
        await _stopsWatching.CancelAsync().ConfigureAwait(false);
        await _watching.ConfigureAwait(false);
        _stopsWatching.Dispose();
    }

    /// <summary>
    /// Checks the data directory periodically. An open file stays writable after its directory has been removed, or another has been mounted over it, so no
    /// write would fail. Everything acknowledged from then on would be lost when the process exits (Z9).
    /// </summary>
    private async Task WatchDirectoryAsync()
    {
        using var timer = new Timer(_ => due.Set(), null, DirectoryCheckInterval, DirectoryCheckInterval);
        using CancellationTokenRegistration stop = _stopsWatching.Token.Register(due.Set);
        var quota = new QuotaLog(context.Log, context.NodeId, loop.Counters[NodeNumber.LastIndex]);
        try
        {
            while (true)
            {
                await due.WaitAsync().ConfigureAwait(false);
                _stopsWatching.Token.ThrowIfCancellationRequested();
                if (storage.FindFault() is not { } fault)
                {
                    if (await TryStopForLostFileAsync().ConfigureAwait(false)) return;
                    UpdateIdentity();
                    quota.Check(loop.Counters, context.Clock.Now);
                    continue;
                }

                fatal.Report(fatal.DirectoryFault(fault));
                return;
            }
        }
        catch (OperationCanceledException)
        {
            // The node is stopping. Check once more, so that a loss within the last second is not mistaken for a clean shutdown.
            if (storage.FindFault() is null && !await TryStopForLostFileAsync().ConfigureAwait(false)) UpdateIdentity();
        }
    }

    /// <summary>
    /// If another program has removed or replaced a file, reports a fatal error and returns true. That program may have done the same on every node, which
    /// leaves the last copy of the state in memory, so the node first tries to write a snapshot.
    /// </summary>
    private async Task<bool> TryStopForLostFileAsync()
    {
        if (storage.FindLostFile() is not { } file) return false;
        string unnoted = storage.TryWriteLostLogMarker() ? "" : " Do not start the node on this directory again.";
        try
        {
            long applied = await loop.CallAsync(static (node, now) =>
            {
                node.BeginStopping(now);
                return node.AppliedIndex;
            }).ConfigureAwait(false);
            TimeSpan deadline = context.Clock.Now + RescueTimeout;
            while (context.Clock.Now < deadline && await loop.CallAsync((node, _) => IsSaving(node, applied)).ConfigureAwait(false))
                await Task.Delay(LoopCalls.Pause).ConfigureAwait(false);
        }
        catch (ObjectDisposedException)
        {
            // The event loop has already stopped.
        }

        fatal.Report(new IOException(
            $"Another program deleted, renamed or replaced {file} in {context.DataDirectory}, so this node's writes since then are not in that directory. "
            + $"The node's newest snapshot ends at entry {loop.Counters[NodeNumber.SnapshotIndex]}.{unnoted} {LostLogMarker.WhatToDo}"));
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
            storage.PersistAuthenticationRule();
            storage.PersistLeaderProtection();
        }
        catch (IOException)
        {
            // The disk may be full. The next check tries again. Until then, the file may record a longer period than necessary in which this node
            // must not vote against its leader, which is harmless.
        }
    }
}
