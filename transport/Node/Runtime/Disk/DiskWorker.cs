using System.Diagnostics;
using DEngine.Core.EventLoop;
using DEngine.Core.Persistence;
using DEngine.Core.Scrub;
using DEngine.Runtime.Threads;
using DEngine.Threads;

namespace DEngine.Runtime.Disk;

/// <summary>
/// The disk's own thread, the lock that hands batches over to it, and its waiting. What it does with them, and when, is for <see cref="LogLoop"/> to say.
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
    private readonly Action<long>? _onRoom;
    private readonly Submissions<PersistBatch, TThreads> _submissions = new();
    private readonly SyncThread? _syncThread;
    private readonly Thread _thread;
    private long _syncs;
    private long _committed;
    private int _buffered;

    /// <param name="storage">Used by this worker's thread alone until it has stopped.</param>
    /// <param name="options">Limits of what it does.</param>
    /// <param name="name">Of the thread.</param>
    /// <param name="onDurable">Everything up to this ticket is durable. On the worker's thread.</param>
    /// <param name="onFullChanged">Whether the disk is full now. On the worker's thread.</param>
    /// <param name="onFailed">The disk cannot be used any more. On the worker's thread, which ends then.</param>
    /// <param name="onSynced">Told how long each group commit took. On the worker's thread.</param>
    /// <param name="onScrubbed">Told of each piece that has been read again. On the worker's thread.</param>
    /// <param name="onRoom">Told how many bytes are free, when that is looked at. On the worker's thread.</param>
    /// <param name="syncThreadName">Of the thread that syncs a memory-first log beside its writes; null: there is none.</param>
    public DiskWorker(
        ILogStorage storage, LogWorkOptions options, string name, Action<long> onDurable, Action<bool> onFullChanged, Action<Exception> onFailed,
        Action<TimeSpan>? onSynced = null, Action<ScrubStep>? onScrubbed = null, Action<long>? onRoom = null, string? syncThreadName = null)
    {
        _syncThread = syncThreadName is null ? null : new SyncThread(syncThreadName, _submissions.Wake);
        _loop = new LogLoop(new LogWork(storage, options, Now) { SyncThread = _syncThread }, this);
        _onScrubbed = onScrubbed;
        _onRoom = onRoom;
        _onDurable = onDurable;
        _onFullChanged = onFullChanged;
        _onFailed = onFailed;
        _onSynced = onSynced;
        _thread = NodeThread.Create(name, Run);
    }

    /// <summary>Syncs so far.</summary>
    public long Syncs => Volatile.Read(ref _syncs);

    /// <summary>Entries written and not synced at this moment.</summary>
    public int BufferedEntries => Volatile.Read(ref _buffered);

    public TimeSpan Now => Stopwatch.GetElapsedTime(_origin);

    long ILogLoopHost.CommittedAtStop => Volatile.Read(ref _committed);

    public void Start() => _thread.Start();

    /// <inheritdoc/>
    public void Submit(PersistBatch batch) => _submissions.Submit(batch);

    /// <summary>Finishes what has been submitted before, and nothing else, and ends the thread; gives up on a disk that stays full.</summary>
    /// <param name="committed">As <see cref="PersistBatch.Committed"/>, of the last batch or later.</param>
    public void Stop(long committed = 0)
    {
        Volatile.Write(ref _committed, committed);
        _submissions.Stop();
        if (_thread.ThreadState.HasFlag(System.Threading.ThreadState.Unstarted) || Thread.CurrentThread == _thread) return;
        _thread.Join();
    }

    /// <summary>The thread, from its beginning to its end.</summary>
    internal void Run()
    {
        try
        {
            _loop.Run();
        }
        catch (Exception error) when (error is not OutOfMemoryException)
        {
            // After any error it is unknown whether this log is durable from here on.
            _onFailed(error);
        }
        finally
        {
            _syncThread?.Stop();
        }
    }

    List<PersistBatch> ILogLoopHost.Take(Func<TimeSpan> timeToWait, out bool isStopping) => _submissions.Take(timeToWait, out isStopping);

    void ILogLoopHost.OnFullChanged(bool isFull) => _onFullChanged(isFull);

    void ILogLoopHost.OnRoom(long freeBytes) => _onRoom?.Invoke(freeBytes);

    void ILogLoopHost.OnBuffered(int entries) => Volatile.Write(ref _buffered, entries);

    void ILogLoopHost.OnSynced(TimeSpan duration)
    {
        Volatile.Write(ref _syncs, _syncs + 1);
        _onSynced?.Invoke(duration);
    }

    void ILogLoopHost.OnDurable(long ticket) => _onDurable(ticket);

    void ILogLoopHost.OnScrubbed(ScrubStep step) => _onScrubbed?.Invoke(step);
}
