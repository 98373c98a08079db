using DEngine.Core.EventLoop;
using DEngine.Protocol.Messages;

namespace DEngine.Store;

/// <summary>
/// Finds out whether a node keeps up with its cluster, by asking for leave to read again and again. That is given only when a leader has named its commit
/// index and this node has applied it, so one question covers every reason to lag. Only time in which it was asking counts: a late look says nothing of the node.
/// </summary>
/// <param name="interval">Between questions while all is well.</param>
/// <param name="patience">For so long a node may be unconfirmed.</param>
/// <param name="ask">Submits a read.</param>
internal sealed class LagProbe(TimeSpan interval, TimeSpan patience, Func<IReadReceiver, PostResult> ask) : IReadReceiver
{
    private volatile Answer _answer = Answer.Confirmed;
    private TimeSpan _lookedAt;
    private TimeSpan _nextQuestionAt;
    private TimeSpan _unconfirmed;
    private long _behindSinceTicks = long.MinValue;

    private enum Answer
    {
        Awaited,
        Confirmed,
        Refused,
    }

    public TimeSpan Patience => patience;

    /// <summary>As of the last look. Any thread.</summary>
    public bool IsBehind => HasBeenBehindSince(TimeSpan.MinValue);

    /// <summary>Whether the node has used up its patience after this time. Any thread.</summary>
    public bool HasBeenBehindSince(TimeSpan time) => Volatile.Read(ref _behindSinceTicks) > time.Ticks;

    /// <summary>Takes the last answer, and asks again if that is due. One thread at a time, more often than the interval if it can.</summary>
    /// <returns>What became of the question; null: none was due.</returns>
    public PostResult? Look(TimeSpan now)
    {
        (Answer answer, TimeSpan passed) = (_answer, now - _lookedAt);
        _lookedAt = now;
        _unconfirmed = answer == Answer.Confirmed || passed > patience ? TimeSpan.Zero : _unconfirmed + (passed < interval ? passed : interval);
        Volatile.Write(ref _behindSinceTicks, _unconfirmed > patience ? (now - patience).Ticks : long.MinValue);
        if (answer == Answer.Awaited || (answer == Answer.Confirmed && now < _nextQuestionAt)) return null;
        (_answer, _nextQuestionAt) = (Answer.Awaited, now + interval);
        PostResult posted = ask(this);
        if (posted != PostResult.Accepted) _answer = Answer.Refused;
        return posted;
    }

    /// <summary>On the loop, so the answer does not wait for the pool.</summary>
    void IReadReceiver.OnReadResult(ReadStatus status) => _answer = status == ReadStatus.Ready ? Answer.Confirmed : Answer.Refused;
}
