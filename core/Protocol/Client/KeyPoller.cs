namespace DEngine.Protocol.Client;

/// <summary>What a <see cref="KeyPoller"/> wants done.</summary>
internal enum PollStep : byte
{
    None,

    /// <summary>Read the key, and name the tick's instant with the answer.</summary>
    Read,

    /// <summary>Stop relying on the key: no read has confirmed it for a whole time to live.</summary>
    GiveUp,
}

/// <summary>
/// Decides when the key of a lock or a registration is read, and whether it has gone. The reads go on beside any watch, because a watch that a node does not
/// serve looks like one without news. So a client relies on a deleted key for one time to live at most. Pure, like the node. One thread at a time.
/// </summary>
/// <remarks>With a time to live of 10 s, a key that was seen at 3 s is read at 4 s, 6 s and so on. If no read is answered, it is given up at 13 s.</remarks>
internal sealed class KeyPoller
{
    /// <summary>In place of a create revision: any key of the name counts, whichever client has put it.</summary>
    public const long AnyCreateRevision = -1;

    /// <summary>With so many, the reads outlast every outage that the renewals of the lease are sure to outlast.</summary>
    private const int ReadsPerTimeToLive = 5;

    private readonly TimeSpan _timeToLive;
    private readonly long _createRevision;
    private TimeSpan _confirmedAt;
    private TimeSpan _readAt;

    /// <param name="timeToLive">Of the client's lease.</param>
    /// <param name="createRevision">Of the key, or <see cref="AnyCreateRevision"/>.</param>
    /// <param name="seenAt">A revision at which the key exists.</param>
    /// <param name="now">When the client has learnt that.</param>
    public KeyPoller(TimeSpan timeToLive, long createRevision, long seenAt, TimeSpan now)
    {
        (_timeToLive, _createRevision, SeenAt, _confirmedAt) = (timeToLive, createRevision, seenAt, now);
        _readAt = ReadAfter(now);
    }

    public static TimeSpan IntervalMax { get; } = TimeSpan.FromSeconds(2);

    /// <summary>The newest revision at which the key is known to exist.</summary>
    public long SeenAt { get; private set; }

    /// <summary>A read or a watch has shown that the key was deleted. It is final.</summary>
    public bool IsGone { get; private set; }

    /// <summary>When <see cref="Tick"/> next has something to do.</summary>
    public TimeSpan NextDeadline => Min(_readAt, _confirmedAt + _timeToLive);

    public PollStep Tick(TimeSpan now)
    {
        if (now < NextDeadline) return PollStep.None;
        _readAt = ReadAfter(now);
        return now < _confirmedAt + _timeToLive ? PollStep.Read : PollStep.GiveUp;
    }

    /// <summary>A watch may have missed the deletion, so the next tick reads.</summary>
    public void ReadSoon(TimeSpan now) => _readAt = Min(_readAt, now);

    /// <summary>A read has been answered. An answer from before <see cref="SeenAt"/> says nothing: a cluster may be configured to ignore the consistency.</summary>
    /// <param name="sentAt">When it was sent.</param>
    /// <param name="revision">Of the state that it has read.</param>
    /// <param name="createRevision">Of the key in that state; 0: there is none.</param>
    public void OnRead(TimeSpan sentAt, long revision, long createRevision)
    {
        if (revision < SeenAt) return;
        if (createRevision == 0 || (_createRevision != AnyCreateRevision && createRevision != _createRevision)) IsGone = true;
        else (SeenAt, _confirmedAt) = (revision, sentAt > _confirmedAt ? sentAt : _confirmedAt);
    }

    /// <summary>A watch has shown a deletion, which may be that of an earlier key of the same name.</summary>
    public void OnDeleted(long revision) => IsGone |= revision > SeenAt;

    private static TimeSpan Min(TimeSpan left, TimeSpan right) => left < right ? left : right;

    /// <summary>The next multiple of the interval, so that a client's keys are due together and share requests.</summary>
    private TimeSpan ReadAfter(TimeSpan now)
    {
        long interval = Math.Max(1, Min(_timeToLive / ReadsPerTimeToLive, IntervalMax).Ticks);
        return TimeSpan.FromTicks(((now.Ticks / interval) + 1) * interval);
    }
}
