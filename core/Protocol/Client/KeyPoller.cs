namespace DEngine.Protocol.Client;

/// <summary>The action that a <see cref="KeyPoller"/> requests.</summary>
internal enum PollStep : byte
{
    None,

    /// <summary>Read the key, and report the result with the time of this tick.</summary>
    Read,

    /// <summary>Stop relying on the key, because no read has confirmed it for a whole time to live.</summary>
    GiveUp,
}

/// <summary>
/// Decides when the key of a lock or a registration is read, and whether it has been deleted. The reads continue in addition to any watch, because a watch that
/// a node does not serve looks the same as one without events. A client therefore relies on a deleted key for at most one time to live. Like the node, this
/// class is pure. Use it from one thread at a time.
/// </summary>
/// <remarks>
/// With a time to live of 10 s, a key that was seen at 3 s is read at 4 s, 6 s and so on. If no read gets a response, the poller gives up at 13 s.
/// </remarks>
internal sealed class KeyPoller
{
    /// <summary>A placeholder for the create revision that accepts any key with this name, whichever client has put it.</summary>
    public const long AnyCreateRevision = -1;

    /// <summary>With this many reads per time to live, polling survives every outage that the lease's renewals are certain to survive.</summary>
    private const int ReadsPerTimeToLive = 5;

    private readonly TimeSpan _timeToLive;
    private readonly long _createRevision;
    private TimeSpan _confirmedAt;
    private TimeSpan _readAt;

    /// <param name="timeToLive">The time to live of the client's lease.</param>
    /// <param name="createRevision">The key's create revision, or <see cref="AnyCreateRevision"/>.</param>
    /// <param name="seenAt">A revision at which the key exists.</param>
    /// <param name="now">The time at which the client learned that the key exists.</param>
    public KeyPoller(TimeSpan timeToLive, long createRevision, long seenAt, TimeSpan now)
    {
        (_timeToLive, _createRevision, SeenAt, _confirmedAt) = (timeToLive, createRevision, seenAt, now);
        _readAt = ReadAfter(now);
    }

    public static TimeSpan IntervalMax { get; } = TimeSpan.FromSeconds(2);

    /// <summary>The newest revision at which the key is known to exist.</summary>
    public long SeenAt { get; private set; }

    /// <summary>Whether a read or a watch has shown that the key was deleted. Once true, it stays true.</summary>
    public bool IsGone { get; private set; }

    /// <summary>When <see cref="Tick"/> next has work to do.</summary>
    public TimeSpan NextDeadline => Min(_readAt, _confirmedAt + _timeToLive);

    public PollStep Tick(TimeSpan now)
    {
        if (now < NextDeadline) return PollStep.None;
        _readAt = ReadAfter(now);
        return now < _confirmedAt + _timeToLive ? PollStep.Read : PollStep.GiveUp;
    }

    /// <summary>Makes the next tick read the key, because a watch may have missed its deletion.</summary>
    public void ReadSoon(TimeSpan now) => _readAt = Min(_readAt, now);

    /// <summary>
    /// Handles the response to a read. A response from before <see cref="SeenAt"/> is ignored, because a cluster may be configured to ignore the requested
    /// consistency.
    /// </summary>
    /// <param name="sentAt">When the read was sent.</param>
    /// <param name="revision">The revision of the state that was read.</param>
    /// <param name="createRevision">The key's create revision in that state, or 0 if the key does not exist.</param>
    public void OnRead(TimeSpan sentAt, long revision, long createRevision)
    {
        if (revision < SeenAt) return;
        if (createRevision == 0 || (_createRevision != AnyCreateRevision && createRevision != _createRevision)) IsGone = true;
        else (SeenAt, _confirmedAt) = (revision, sentAt > _confirmedAt ? sentAt : _confirmedAt);
    }

    /// <summary>Handles a deletion that a watch has reported, which may be that of an earlier key with the same name.</summary>
    public void OnDeleted(long revision) => IsGone |= revision > SeenAt;

    private static TimeSpan Min(TimeSpan left, TimeSpan right) => left < right ? left : right;

    /// <summary>Returns the next multiple of the polling interval, so that a client's keys are read at the same time and share requests.</summary>
    private TimeSpan ReadAfter(TimeSpan now)
    {
        long interval = Math.Max(1, Min(_timeToLive / ReadsPerTimeToLive, IntervalMax).Ticks);
        return TimeSpan.FromTicks(((now.Ticks / interval) + 1) * interval);
    }
}
