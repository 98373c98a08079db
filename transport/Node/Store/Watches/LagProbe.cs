using DEngine.Core.EventLoop;
using DEngine.Protocol.Messages;

namespace DEngine.Store;

/// <summary>
/// Determines whether a node keeps up with its cluster, by repeatedly asking for a read to be confirmed. A read is confirmed only when a leader has reported
/// its commit index and this node has applied it, so one probe covers every cause of lag. Only the time during which the probe was being checked
/// is added to the lag, because a late check says nothing about the node.
/// </summary>
/// <param name="interval">The interval between probes while they succeed.</param>
/// <param name="lagThreshold">How long the node may go unconfirmed before it counts as behind.</param>
/// <param name="ask">Submits a read.</param>
internal sealed class LagProbe(TimeSpan interval, TimeSpan lagThreshold, Func<IReadReceiver, PostResult> ask) : IReadReceiver
{
    private volatile ProbeState _state = ProbeState.Confirmed;
    private TimeSpan _checkedAt;
    private TimeSpan _nextProbeAt;
    private TimeSpan _unconfirmed;
    private long _behindSinceTicks = long.MinValue;

    private enum ProbeState
    {
        Awaited,
        Confirmed,
        Rejected,
    }

    public TimeSpan LagThreshold => lagThreshold;

    /// <summary>Whether the node was behind at the last check. Thread-safe.</summary>
    public bool IsBehind => HasBeenBehindSince(TimeSpan.MinValue);

    /// <summary>
    /// Returns whether the node is behind, and a whole <see cref="LagThreshold"/> period has passed since <paramref name="time"/>. Thread-safe.
    /// </summary>
    public bool HasBeenBehindSince(TimeSpan time) => Volatile.Read(ref _behindSinceTicks) > time.Ticks;

    /// <summary>
    /// Evaluates the last response, and sends a new probe if it is time for one. Call it from one thread at a time and, if possible, more often than the
    /// interval.
    /// </summary>
    /// <returns>The result of submitting the probe, or null if none was sent.</returns>
    public PostResult? Check(TimeSpan now)
    {
        (ProbeState state, TimeSpan passed) = (_state, now - _checkedAt);
        _checkedAt = now;
        _unconfirmed = state == ProbeState.Confirmed || passed > lagThreshold ? TimeSpan.Zero : _unconfirmed + (passed < interval ? passed : interval);
        Volatile.Write(ref _behindSinceTicks, _unconfirmed > lagThreshold ? (now - lagThreshold).Ticks : long.MinValue);
        if (state == ProbeState.Awaited || (state == ProbeState.Confirmed && now < _nextProbeAt)) return null;
        (_state, _nextProbeAt) = (ProbeState.Awaited, now + interval);
        PostResult posted = ask(this);
        if (posted != PostResult.Accepted) _state = ProbeState.Rejected;
        return posted;
    }

    /// <summary>Records the result. Called on the event loop, so the result does not wait for the thread pool.</summary>
    void IReadReceiver.OnReadResult(ReadStatus status) => _state = status == ReadStatus.Ready ? ProbeState.Confirmed : ProbeState.Rejected;
}
