using DEngine.Core.StateMachine.KeyValue;
using DEngine.Network.Limits;
using DEngine.Protocol.KeyValue;
using DEngine.Threads;

namespace DEngine.Store;

/// <summary>What the dispatcher and the reader of one watch share. It holds revisions and no event, so its size does not depend on the reader's speed.</summary>
internal sealed class OpenWatch(WatchRequest request, bool isRemote, TimeSpan openedAt)
{
    /// <summary>The application that embeds the node counts as one connection.</summary>
    public static readonly object EmbeddedConnection = new();

    private readonly Lock _gate = new();
    private readonly AsyncSignal<RealThreads> _signal = new();

    /// <summary>Every change from <see cref="_nextRevision"/> on that matches, as far as the dispatcher has walked, lies in this span.</summary>
    private RevisionSpan _found;
    private long _nextRevision = request.Options.FromRevision;
    private long _progressAtTicks = long.MaxValue;
    private long _toldRevision = long.MaxValue;
    private bool _isProgressRequested;
    private volatile bool _isEvicted;

    public WatchRequest Request => request;

    public bool IsRemote => isRemote;

    public TimeSpan OpenedAt => openedAt;

    /// <summary>Equal for the watches of one connection.</summary>
    public object Connection { get; init; } = EmbeddedConnection;

    /// <summary>Where its caller is, for the log.</summary>
    public string Origin { get; init; } = "";

    /// <summary>The same for all watches of a connection.</summary>
    public bool MayGiveWay { get; init; } = true;

    /// <summary>As of the moment when the watch was opened.</summary>
    public Owner Owner { get; init; }

    /// <summary>Its place has gone to another connection's watch, and it is told of no further change.</summary>
    public bool IsEvicted
    {
        get => _isEvicted;
        set => _isEvicted = value;
    }

    /// <summary>The branch of history that the watch reads; 0 before its first read. The reader only.</summary>
    public ulong Branch { get; set; }

    /// <summary>When the watch is owed a progress batch, unless it delivers something before.</summary>
    public TimeSpan ProgressAt
    {
        get => new(Volatile.Read(ref _progressAtTicks));
        set => Volatile.Write(ref _progressAtTicks, value.Ticks);
    }

    /// <summary>Of the last batch that a watch with progress has delivered: where its caller would resume.</summary>
    public long ToldRevision
    {
        get => Volatile.Read(ref _toldRevision);
        set => Volatile.Write(ref _toldRevision, value);
    }

    /// <summary>Never runs the reader on the calling thread.</summary>
    public void Wake() => _signal.Set();

    public ValueTask WaitAsync() => _signal.WaitAsync();

    /// <inheritdoc cref="WatchHandle.RequestProgress"/>
    public bool RequestProgress()
    {
        Volatile.Write(ref _isProgressRequested, true);
        Wake();
        return true;
    }

    /// <summary>Whether progress has been requested since the last call.</summary>
    public bool TakeProgressRequest() => Interlocked.Exchange(ref _isProgressRequested, false);

    /// <summary>The dispatcher has found changes that match, or may match. Spans arrive in ascending order.</summary>
    public void OnFound(RevisionSpan found)
    {
        lock (_gate)
        {
            if (found.IsEmpty || found.Last < _nextRevision) return;
            _found = _found.Last < _nextRevision ? found : _found.Union(found);
        }

        Wake();
    }

    /// <summary>Moves the cursor over the changes that do not match, so that their compaction does not end the watch.</summary>
    /// <param name="cursor">Of this watch.</param>
    /// <param name="walkedRevision"><see cref="OnFound"/> has been called for everything up to here.</param>
    public void Skip(WatchCursor cursor, long walkedRevision)
    {
        lock (_gate)
        {
            cursor.SkipTo(_found.Last < cursor.NextRevision ? walkedRevision + 1 : _found.First);
            _nextRevision = cursor.NextRevision;
        }
    }
}
