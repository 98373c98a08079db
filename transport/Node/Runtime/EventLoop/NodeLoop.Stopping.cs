using DEngine.Core.EventLoop;
using DEngine.Core.Stopping;
using DEngine.Runtime.Threads;
using DEngine.Threads;

namespace DEngine.Runtime.EventLoop;

internal sealed partial class NodeLoop
{
    private static readonly TimeSpan StopPoll = TimeSpan.FromMilliseconds(5);

    private readonly TaskCompletionSource _released = new(TaskCreationOptions.RunContinuationsAsynchronously);

    /// <summary>
    /// Completes after a stop, once no thread of this loop uses the log or the snapshots. Only then may they be disposed of. It never completes if the disk
    /// remains hung.
    /// </summary>
    public Task StorageReleased => _released.Task;

    /// <inheritdoc cref="Snapshots.SnapshotWorker.SaveSteps"/>
    internal long SaveSteps => _snapshots.SaveSteps;

    /// <summary>
    /// Rejects new work, stops the node in the order that disrupts clients least (<see cref="StopSequence"/>), and ends the threads. It never throws, and
    /// always completes within the limits of <see cref="NodeLoopOptions"/>, even if the disk hangs. Nothing is acknowledged afterwards.
    /// </summary>
    public async Task StopAsync()
    {
        _rejecting = true;
        if (!_thread.ThreadState.HasFlag(ThreadState.Unstarted))
        {
            try
            {
                var sequence = new StopSequence(_node, new StopLimits(_options.StopDrain, _options.HandOverTimeout, _options.DiskDrain), _body);
                while (!await CallAsync((_, now) => sequence.Step(now)).ConfigureAwait(false)) await Task.Delay(StopPoll).ConfigureAwait(false);
            }
            catch (ObjectDisposedException)
            {
                // The loop has already failed, so only the threads remain to be ended.
            }

            _endRequested = true;
            _inbox.Close();
            await _ended.Task.ConfigureAwait(false);
        }
        else if (_poller is not null)
        {
            NodeThread.Create(_thread.Name!, _poller.Drain).Start();
        }

        _databases.Stop();
        await ReleaseStorageAsync().EndsWithinAsync(_options.ThreadsEnd).ConfigureAwait(false);
    }

    /// <summary>
    /// Abandons the pending requests after a stop has given up waiting for the loop, so that their callers do not keep waiting for it either.
    /// </summary>
    /// <param name="completed">The requests that have left the reply table, but still wait for the loop.</param>
    internal void ReleaseCallers(IEnumerable<IAbandonable?> completed)
    {
        if (_ended.Task.IsCompleted) return;
        IEnumerable<object?> receivers = _inbox.PeekReceivers().Concat(_body.PeekReceivers()).Concat(completed);
        foreach (IAbandonable receiver in receivers.OfType<IAbandonable>()) receiver.Abandon();
    }

    private async Task ReleaseStorageAsync()
    {
        await Task.Run(() => _disk.Stop(_node.SettledIndex)).ConfigureAwait(false);
        await Task.Run(_snapshots.Stop).ConfigureAwait(false);
        _released.TrySetResult();
    }
}
