using System.ComponentModel;
using DEngine.Core.Snapshots;
using DEngine.Protocol.Log;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.Replication;

/// <summary>
/// A snapshot on its way from a leader to one peer. It begins with the question how much of it the peer has already (from this leader, an earlier one, or
/// before a restart), and asks again whenever nothing has been heard for a while.
/// </summary>
/// <remarks>
/// Silence proves no loss, because a chunk may need any time on a thin link. A question travels behind the chunks that were sent before it. So bytes are sent
/// again only when the peer reports the same offset twice, and no question was asked at that offset.
/// </remarks>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class SnapshotTransfer(SnapshotId snapshot)
{
    /// <summary>Each question that brings no news doubles the wait for the next, up to so many times the first.</summary>
    private const int WaitGrowthMax = 16;

    private const int OpenQuestionsMax = 64;

    private readonly List<Question> _openQuestions = [];
    private TimeSpan _heardAt;
    private int _waitGrowth = 1;
    private long _sentEnd;

    /// <summary>The end of the bytes that have left the leader. Those up to <see cref="_sentEnd"/> may still wait for its disk.</summary>
    private long _readEnd;
    private long _repeatedFrom = -1;
    private bool _hasAskedSinceRepeat;

    public SnapshotId Snapshot { get; } = snapshot;

    /// <summary>All its bytes; empty: they are on the disk.</summary>
    public ReadOnlyMemory<byte> InMemory { get; init; }

    /// <summary>What makes its bytes, where no file holds them.</summary>
    internal StateOffer? Offer { get; init; }

    /// <summary>Its bytes come from one of the leader's snapshot files, which later saves delete.</summary>
    internal bool IsOfFile => Offer is null && InMemory.IsEmpty;

    /// <summary>Rises while the peer confirms bytes, and while it builds the state from them.</summary>
    internal long Progress => Confirmed + RestoreSteps;

    /// <summary>The peer has bytes to confirm, or the state to build. Otherwise the transfer waits for the leader, which may be reading, or serving other peers.</summary>
    internal bool WaitsForPeer => _readEnd > Confirmed || Confirmed == Snapshot.Bytes;

    /// <summary>How fast the peer confirms bytes.</summary>
    internal RecentBytes Pace { get; } = new();

    /// <summary>How often the peer has reported, with all bytes there, that it has built another part of the state from them.</summary>
    internal long RestoreSteps { get; private set; }

    /// <summary>What the peer has said that it has.</summary>
    public long Confirmed { get; private set; }

    /// <summary>Where the next bytes to send begin.</summary>
    public long Next { get; private set; }

    /// <summary>Whether the peer is still to say for the first time how much it has. Nothing is sent until it does.</summary>
    public bool IsAsking { get; private set; } = true;

    /// <summary>Whether the question is still to be sent.</summary>
    public bool IsQuestionDue { get; private set; } = true;

    public void OnAsked(TimeSpan now)
    {
        Invariant.Holds(IsQuestionDue, "a question is asked once");
        (IsQuestionDue, _hasAskedSinceRepeat, _heardAt) = (false, true, now);
        if (_openQuestions.Count == OpenQuestionsMax) _openQuestions.RemoveAt(0);
        _openQuestions.Add(new Question(Next, _sentEnd));
    }

    public void OnSent(int bytes)
    {
        Invariant.Holds(!IsAsking, "nothing is sent before the peer has said what it has", Snapshot, Next);
        Invariant.Holds(bytes > 0 && Next + bytes <= Snapshot.Bytes, "what is sent is in the snapshot", Next, bytes);
        Next += bytes;
        _sentEnd = Math.Max(_sentEnd, Next);
    }

    /// <summary>The leader's disk has read the bytes before an offset, and they leave now.</summary>
    internal void OnRead(long end) => _readEnd = Math.Max(_readEnd, end);

    /// <summary>The peer has so much of it. A report of less than before is a late one, unless it was asked for: then the peer has lost bytes.</summary>
    public void OnProgress(long nextOffset, TimeSpan now)
    {
        if (IsAsking || (nextOffset < Confirmed && _openQuestions.Count > 0)) BeginAt(nextOffset, now);
        else if (nextOffset > Confirmed) Advance(nextOffset, now);
        else if (nextOffset == Confirmed) OnSameOffset(now);
    }

    /// <summary>
    /// Asks again when nothing new has been heard for a while: something may be lost, or the peer may have begun a new life. Where answers take longer than
    /// that, it waits longer: questions would only stand in the way of what they ask for.
    /// </summary>
    public void AskIfSilent(TimeSpan now, TimeSpan patience)
    {
        if (IsQuestionDue || now - _heardAt < patience * _waitGrowth) return;
        _waitGrowth = Math.Min(_waitGrowth * 2, WaitGrowthMax);
        IsQuestionDue = true;
    }

    private void BeginAt(long offset, TimeSpan now)
    {
        if (IsAsking)
        {
            // The other questions will get the same answer.
            _waitGrowth = 1;
            if (_openQuestions.Count > 0) _openQuestions.RemoveAt(0);
            for (int at = 0; at < _openQuestions.Count; at++) _openQuestions[at] = new Question(offset, offset);
        }
        else
        {
            _openQuestions.Clear();
            (_repeatedFrom, _hasAskedSinceRepeat) = (offset, false);
        }

        (Confirmed, Next, _sentEnd, _readEnd, _heardAt, IsAsking) = (offset, offset, offset, offset, now, false);
    }

    private void Advance(long offset, TimeSpan now)
    {
        Pace.Add(offset - Confirmed);
        (Confirmed, Next, _heardAt, _waitGrowth) = (offset, Math.Max(Next, offset), now, 1);

        // Bytes that were sent after these questions have arrived, so their answers have come or are lost.
        while (_openQuestions is [var oldest, ..] && oldest.SentEnd < offset) _openQuestions.RemoveAt(0);
    }

    private void OnSameOffset(TimeSpan now)
    {
        int answered = _openQuestions.FindIndex(question => question.AskedAt <= Confirmed);
        if (answered >= 0)
        {
            _openQuestions.RemoveAt(answered);
            if (Next > Confirmed) _waitGrowth = 1;
        }
        else if (Next > Confirmed)
        {
            _heardAt = now;
            RepeatLostBytes();
        }
        else if (Confirmed == Snapshot.Bytes)
        {
            (RestoreSteps, _heardAt) = (RestoreSteps + 1, now);
        }
    }

    /// <summary>The peer reports a gap once for each chunk and question behind it. Only a later question can show that the repeated bytes are lost too.</summary>
    private void RepeatLostBytes()
    {
        if (_repeatedFrom != Confirmed) _openQuestions.Clear();
        else if (!_hasAskedSinceRepeat) return;
        (Next, _repeatedFrom, _hasAskedSinceRepeat) = (Confirmed, Confirmed, false);
    }

    /// <param name="AskedAt">The offset that the peer answers at least, if nothing is lost.</param>
    /// <param name="SentEnd">The end of all bytes that had been sent by then; beyond <paramref name="AskedAt"/> while some are being repeated.</param>
    private readonly record struct Question(long AskedAt, long SentEnd);
}
