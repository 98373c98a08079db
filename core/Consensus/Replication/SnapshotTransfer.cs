using DEngine.Core.Snapshots;
using DEngine.Protocol.Log;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.Replication;

/// <summary>
/// A snapshot in transit from a leader to one peer. The transfer begins with a query for how many bytes the peer already has (from this leader, from an earlier
/// one, or from before a restart). The query is repeated whenever the peer has been silent for a while.
/// </summary>
/// <remarks>
/// Silence does not prove a loss, because a chunk can take arbitrarily long on a slow link. A query arrives after the chunks that were sent before it. So bytes
/// are resent only when the peer reports the same offset twice, and no query was sent at that offset.
/// </remarks>
internal sealed class SnapshotTransfer(SnapshotId snapshot)
{
    /// <summary>Each query that shows no progress doubles the wait for the next one, up to this many times the initial wait.</summary>
    private const int WaitGrowthMax = 16;

    private const int PendingQueriesMax = 64;

    private readonly List<Query> _pendingQueries = [];
    private TimeSpan _lastContactAt;
    private int _waitGrowth = 1;
    private long _sentEnd;

    /// <summary>The end of the bytes that have left the leader. Those up to <see cref="_sentEnd"/> may still wait for its disk.</summary>
    private long _readEnd;
    private long _resentFrom = -1;
    private bool _hasQueriedSinceResend;

    public SnapshotId Snapshot { get; } = snapshot;

    /// <summary>All bytes of the snapshot if it is held in memory, and otherwise empty.</summary>
    public ReadOnlyMemory<byte> InMemory { get; init; }

    /// <summary>The offer, which generates the snapshot's bytes from the leader's live state when no file holds them, or null.</summary>
    internal StateOffer? Offer { get; init; }

    /// <summary>Whether the bytes come from one of the leader's snapshot files, which later saves delete.</summary>
    internal bool IsFromFile => Offer is null && InMemory.IsEmpty;

    /// <summary>Rises while the peer confirms bytes, and while it builds the state from them.</summary>
    internal long Progress => Confirmed + RestoreSteps;

    /// <summary>
    /// Whether the peer has bytes to confirm, or the state to build. Otherwise the transfer waits for the leader, which may be reading, or serving other peers.
    /// </summary>
    internal bool WaitsForPeer => _readEnd > Confirmed || Confirmed == Snapshot.Bytes;

    /// <summary>How fast the peer confirms bytes.</summary>
    internal RecentBytes Pace { get; } = new();

    /// <summary>How many times the peer has reported, after receiving all bytes, that it has built another part of the state from them.</summary>
    internal long RestoreSteps { get; private set; }

    /// <summary>The number of bytes that the peer has confirmed.</summary>
    public long Confirmed { get; private set; }

    /// <summary>The offset of the next bytes to send.</summary>
    public long Next { get; private set; }

    /// <summary>Whether the peer has yet to report for the first time how many bytes it has. No bytes are sent until it does.</summary>
    public bool IsAsking { get; private set; } = true;

    /// <summary>Whether a query for the peer's offset has yet to be sent.</summary>
    public bool IsQuestionDue { get; private set; } = true;

    public void OnAsked(TimeSpan now)
    {
        Invariant.Holds(IsQuestionDue, "the query for a peer's offset is sent only when it is due");
        (IsQuestionDue, _hasQueriedSinceResend, _lastContactAt) = (false, true, now);
        if (_pendingQueries.Count == PendingQueriesMax) _pendingQueries.RemoveAt(0);
        _pendingQueries.Add(new Query(Next, _sentEnd));
    }

    public void OnSent(int bytes)
    {
        Invariant.Holds(!IsAsking, "no bytes are sent before the peer has reported its offset", Snapshot, Next);
        Invariant.Holds(bytes > 0 && Next + bytes <= Snapshot.Bytes, "the bytes that are sent lie within the snapshot", Next, bytes);
        Next += bytes;
        _sentEnd = Math.Max(_sentEnd, Next);
    }

    /// <summary>Records that the leader's disk has read the bytes before an offset, and that they are being sent now.</summary>
    internal void OnRead(long end) => _readEnd = Math.Max(_readEnd, end);

    /// <summary>
    /// Records how many bytes the peer has. A report of fewer bytes than before is treated as delayed, unless a query is outstanding, in which case the peer
    /// has lost bytes.
    /// </summary>
    public void OnProgress(long nextOffset, TimeSpan now)
    {
        if (IsAsking || (nextOffset < Confirmed && _pendingQueries.Count > 0)) BeginAt(nextOffset, now);
        else if (nextOffset > Confirmed) Advance(nextOffset, now);
        else if (nextOffset == Confirmed) OnSameOffset(now);
    }

    /// <summary>
    /// Schedules another query if the peer has reported nothing new for a while, because a message may be lost or the peer may have restarted. If responses
    /// take longer than that, the wait grows, because more queries would only delay them.
    /// </summary>
    public void AskIfSilent(TimeSpan now, TimeSpan patience)
    {
        if (IsQuestionDue || now - _lastContactAt < patience * _waitGrowth) return;
        _waitGrowth = Math.Min(_waitGrowth * 2, WaitGrowthMax);
        IsQuestionDue = true;
    }

    private void BeginAt(long offset, TimeSpan now)
    {
        if (IsAsking)
        {
            // The other outstanding queries will get the same response.
            _waitGrowth = 1;
            if (_pendingQueries.Count > 0) _pendingQueries.RemoveAt(0);
            for (int at = 0; at < _pendingQueries.Count; at++) _pendingQueries[at] = new Query(offset, offset);
        }
        else
        {
            _pendingQueries.Clear();
            (_resentFrom, _hasQueriedSinceResend) = (offset, false);
        }

        (Confirmed, Next, _sentEnd, _readEnd, _lastContactAt, IsAsking) = (offset, offset, offset, offset, now, false);
    }

    private void Advance(long offset, TimeSpan now)
    {
        Pace.Add(offset - Confirmed);
        (Confirmed, Next, _lastContactAt, _waitGrowth) = (offset, Math.Max(Next, offset), now, 1);

        // Bytes that were sent after these queries have arrived, so the responses to the queries have arrived or are lost.
        while (_pendingQueries is [var oldest, ..] && oldest.SentEnd < offset) _pendingQueries.RemoveAt(0);
    }

    private void OnSameOffset(TimeSpan now)
    {
        int acknowledged = _pendingQueries.FindIndex(query => query.AskedAt <= Confirmed);
        if (acknowledged >= 0)
        {
            _pendingQueries.RemoveAt(acknowledged);
            if (Next > Confirmed) _waitGrowth = 1;
        }
        else if (Next > Confirmed)
        {
            _lastContactAt = now;
            ResendLostBytes();
        }
        else if (Confirmed == Snapshot.Bytes)
        {
            (RestoreSteps, _lastContactAt) = (RestoreSteps + 1, now);
        }
    }

    /// <summary>
    /// Resends from the confirmed offset. The peer reports a gap once for each chunk and query that follows it, so only a later query can show that the resent
    /// bytes are lost too.
    /// </summary>
    private void ResendLostBytes()
    {
        if (_resentFrom != Confirmed) _pendingQueries.Clear();
        else if (!_hasQueriedSinceResend) return;
        (Next, _resentFrom, _hasQueriedSinceResend) = (Confirmed, Confirmed, false);
    }

    /// <param name="AskedAt">The lowest offset that the peer will report if nothing is lost.</param>
    /// <param name="SentEnd">
    /// The end of all bytes that had been sent before the query. It is greater than <paramref name="AskedAt"/> while bytes are being resent.
    /// </param>
    private readonly record struct Query(long AskedAt, long SentEnd);
}
