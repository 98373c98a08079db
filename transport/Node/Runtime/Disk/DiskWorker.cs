using System.Diagnostics;
using DEngine.Core.EventLoop;
using DEngine.Core.Persistence;
using DEngine.Core.Scrub;
using DEngine.Runtime.Threads;
using DEngine.Threads;

namespace DEngine.Runtime.Disk;

/// <summary>
/// Provides the disk thread, the lock through which batches are handed to it, and the wait for more work. <see cref="LogLoop"/> decides what the thread does
/// with the batches, and when.
/// </summary>
internal sealed class DiskWorker<TThreads> : IPersistence, ILogLoopHost
    where TThreads : struct, IThreads
{
    private readonly LogLoop _loop;
    private readonly long _origin = Stopwatch.GetTimestamp();
    private readonly Action<long> _onDurable;
    private readonly Action<bool> _onFullChanged;
    private readonly Action<TimeSpan>? _onSynced;
    private readonly Action<Exception> _onFailed;
    private readonly Action<ScrubStep>? _onScrubbed;
    private readonly Action<long>? _onFreeSpace;
    private readonly Submissions<PersistBatch, TThreads> _submissions = new();
    private readonly SyncThread? _syncThread;
    private readonly Thread _thread;
    private long _syncs;
    private long _committed;
    private int _buffered;

    /// <param name="storage">The log storage. Only this worker's thread uses it until the worker has stopped.</param>
    /// <param name="options">The limits on the worker's flushing and scrubbing.</param>
    /// <param name="name">The name of the thread.</param>
    /// <param name="onDurable">Called on the worker's thread with the ticket (the sequence number of a write) up to which everything is durable.</param>
    /// <param name="onFullChanged">Called on the worker's thread when the disk becomes full (true) or is no longer full (false).</param>
    /// <param name="onFailed">Called on the worker's thread when the disk can no longer be used. The thread then ends.</param>
    /// <param name="onSynced">Called on the worker's thread with the duration of each group commit.</param>
    /// <param name="onScrubbed">Called on the worker's thread for each piece of the log that has been scrubbed.</param>
    /// <param name="onFreeSpace">Called on the worker's thread with the number of free bytes, whenever the free space is checked.</param>
    /// <param name="syncThreadName">The name of the thread that syncs a memory-first log concurrently with its writes, or null for no such thread.</param>
    public DiskWorker(
        ILogStorage storage, LogWorkOptions options, string name, Action<long> onDurable, Action<bool> onFullChanged, Action<Exception> onFailed,
        Action<TimeSpan>? onSynced = null, Action<ScrubStep>? onScrubbed = null, Action<long>? onFreeSpace = null, string? syncThreadName = null)
    {
        _syncThread = syncThreadName is null ? null : new SyncThread(syncThreadName, _submissions.Wake);
        _loop = new LogLoop(new LogWork(storage, options, Now) { SyncThread = _syncThread }, this);
        _onScrubbed = onScrubbed;
        _onFreeSpace = onFreeSpace;
        _onDurable = onDurable;
        _onFullChanged = onFullChanged;
        _onFailed = onFailed;
        _onSynced = onSynced;
        _thread = NodeThread.Create(name, Run);
    }

    /// <summary>The number of syncs so far.</summary>
    public long Syncs => Volatile.Read(ref _syncs);

    /// <summary>The number of entries that have been written but not synced yet.</summary>
    public int BufferedEntries => Volatile.Read(ref _buffered);

    public TimeSpan Now => Stopwatch.GetElapsedTime(_origin);

    long ILogLoopHost.CommittedAtStop => Volatile.Read(ref _committed);

    public void Start() => _thread.Start();

    /// <inheritdoc/>
    public void Submit(PersistBatch batch) => _submissions.Submit(batch);

    /// <summary>Finishes the batches that were already submitted, does no other work, and ends the thread. It gives up if the disk stays full.</summary>
    /// <param name="committed">The value of <see cref="PersistBatch.Committed"/> as of the last batch or later.</param>
    public void Stop(long committed = 0)
    {
        Volatile.Write(ref _committed, committed);
        _submissions.Stop();
        if (_thread.ThreadState.HasFlag(System.Threading.ThreadState.Unstarted) || Thread.CurrentThread == _thread) return;
        _thread.Join();
    }

    /// <summary>The body of the disk thread.</summary>
    internal void Run()
    {
        try
        {
            _loop.Run();
        }
        catch (Exception error) when (error is not OutOfMemoryException)
        {
            // After any error, it is unknown whether further writes to this log are durable.
            _onFailed(error);
        }
        finally
        {
            _syncThread?.Stop();
        }
    }

    List<PersistBatch> ILogLoopHost.Take(Func<TimeSpan> timeToWait, out bool isStopping) => _submissions.Take(timeToWait, out isStopping);

    void ILogLoopHost.OnFullChanged(bool isFull) => _onFullChanged(isFull);

    void ILogLoopHost.OnFreeSpaceChanged(long freeBytes) => _onFreeSpace?.Invoke(freeBytes);

    void ILogLoopHost.OnBuffered(int entries) => Volatile.Write(ref _buffered, entries);

    void ILogLoopHost.OnSynced(TimeSpan duration)
    {
        Volatile.Write(ref _syncs, _syncs + 1);
        _onSynced?.Invoke(duration);
    }

    void ILogLoopHost.OnDurable(long ticket) => _onDurable(ticket);

    void ILogLoopHost.OnScrubbed(ScrubStep step) => _onScrubbed?.Invoke(step);
}
