using DEngine.Core.StateMachine.KeyValue;
using DEngine.Network.Limits;
using DEngine.Protocol.KeyValue;
using DEngine.Threads;

namespace DEngine.Store;

/// <summary>
/// The state that the dispatcher and the reader of one watch share. It holds only revisions and no events, so its size does not depend on the reader's speed.
/// </summary>
internal sealed class OpenWatch(WatchRequest request, bool isRemote, TimeSpan openedAt)
{
    /// <summary>The application that embeds the node counts as one connection.</summary>
    public static readonly object EmbeddedConnection = new();

    private readonly Lock _gate = new();
    private readonly AsyncSignal<RealThreads> _signal = new();

    /// <summary>A span that contains every matching change from <see cref="_nextRevision"/> on, as far as the dispatcher has scanned the changes.</summary>
    private RevisionSpan _found;
    private long _nextRevision = request.Options.FromRevision;
    private long _progressAtTicks = long.MaxValue;
    private long _reportedRevision = long.MaxValue;
    private bool _isProgressRequested;
    private volatile bool _isEvicted;

    public WatchRequest Request => request;

    public bool IsRemote => isRemote;

    public TimeSpan OpenedAt => openedAt;

    /// <summary>Identifies the connection. It is equal for all watches of one connection.</summary>
    public object Connection { get; init; } = EmbeddedConnection;

    /// <summary>The caller's address, for the log.</summary>
    public string Origin { get; init; } = "";

    /// <summary>The owner at the time when the watch was opened.</summary>
    public Owner Owner { get; init; }

    /// <summary>Whether the watch's slot has been given to another connection's watch. An evicted watch is not notified of further changes.</summary>
    public bool IsEvicted
    {
        get => _isEvicted;
        set => _isEvicted = value;
    }

    /// <summary>
    /// The branch that the watch reads, which is an ID that changes with each accepted data loss. It is 0 before the first read. Only the reader uses it.
    /// </summary>
    public ulong Branch { get; set; }

    /// <summary>The time at which the watch must get a progress batch, unless it delivers something earlier.</summary>
    public TimeSpan ProgressAt
    {
        get => new(Volatile.Read(ref _progressAtTicks));
        set => Volatile.Write(ref _progressAtTicks, value.Ticks);
    }

    /// <summary>The revision of the last batch that a watch with progress notifications has delivered. Its caller would resume from there.</summary>
    public long ReportedRevision
    {
        get => Volatile.Read(ref _reportedRevision);
        set => Volatile.Write(ref _reportedRevision, value);
    }

    /// <summary>Wakes the reader. The reader never runs on the calling thread.</summary>
    public void Wake() => _signal.Set();

    public ValueTask WaitAsync() => _signal.WaitAsync();

    /// <inheritdoc cref="WatchHandle.RequestProgress"/>
    public void RequestProgress()
    {
        Volatile.Write(ref _isProgressRequested, true);
        Wake();
    }

    /// <summary>Whether progress has been requested since the last call.</summary>
    public bool TakeProgressRequest() => Interlocked.Exchange(ref _isProgressRequested, false);

    /// <summary>Records that the dispatcher has found changes that match, or may match. Spans arrive in ascending order.</summary>
    public void OnFound(RevisionSpan found)
    {
        lock (_gate)
        {
            if (found.IsEmpty || found.Last < _nextRevision) return;
            _found = _found.Last < _nextRevision ? found : _found.Union(found);
        }

        Wake();
    }

    /// <summary>Advances the cursor past the changes that do not match, so that their compaction does not end the watch.</summary>
    /// <param name="cursor">This watch's cursor.</param>
    /// <param name="walkedRevision">The revision up to which <see cref="OnFound"/> has been called for all changes.</param>
    public void Skip(WatchCursor cursor, long walkedRevision)
    {
        lock (_gate)
        {
            cursor.SkipTo(_found.Last < cursor.NextRevision ? walkedRevision + 1 : _found.First);
            _nextRevision = cursor.NextRevision;
        }
    }
}
