using DEngine.Protocol.Wire;
using DEngine.Protocol.Wire.Frames;

namespace DEngine.Network.Peers;

/// <summary>
/// Decides when the connection of a link is open and useless. A peer that sends <see cref="Receipt"/>s is judged by them, an older one by whether it answers
/// requests. Time is counted in ticks, so a pause of this process is not held against the peer. Any thread.
/// </summary>
/// <param name="carriesHeartbeats">Whether the link is the peer's second one.</param>
internal sealed class SilenceWatch(bool carriesHeartbeats)
{
    public const int TicksPerTimeout = 10;

    private const int DoublingsMax = 5;

    private readonly Lock _gate = new();
    private volatile bool _hasReceipts;
    private volatile bool _hasAsked;
    private long _sentBytes;
    private long _receivedBytes;
    private int _silentTicks;
    private int _doublings;

    public static MessageKind KindOf(ReadOnlySpan<byte> frame) => frame.Length > FrameFormat.HeaderBytes ? (MessageKind)frame[FrameFormat.HeaderBytes] : default;

    /// <summary>A new connection begins.</summary>
    public void Begin(bool hasReceipts)
    {
        lock (_gate) (_hasReceipts, _hasAsked, _sentBytes, _receivedBytes, _silentTicks) = (hasReceipts, false, 0, 0, 0);
    }

    /// <summary>Before the bytes are handed to the socket.</summary>
    public void OnSending(int bytes) => Interlocked.Add(ref _sentBytes, bytes);

    public void OnReceipt(Receipt receipt)
    {
        lock (_gate)
        {
            if (receipt.IsHeldUp || receipt.ReceivedBytes > _receivedBytes || receipt.ReceivedBytes == Interlocked.Read(ref _sentBytes)) _silentTicks = 0;
            _receivedBytes = receipt.ReceivedBytes;
        }
    }

    /// <summary>A frame is sent over the link.</summary>
    public void OnFrame(ReadOnlySpan<byte> frame)
    {
        if (!_hasReceipts && IsRequest(KindOf(frame))) _hasAsked = true;
    }

    /// <summary>A frame has come from the peer, over any connection.</summary>
    public void OnHeard(MessageKind kind)
    {
        if (_hasReceipts || !IsAnswer(kind)) return;
        lock (_gate) (_hasAsked, _silentTicks, _doublings) = (false, 0, 0);
    }

    /// <summary>The ticks for which the connection has been silent, once they are too many; else null.</summary>
    public int? Tick()
    {
        lock (_gate)
        {
            if (_hasReceipts) return ++_silentTicks >= TicksPerTimeout ? _silentTicks : null;

            // Only while requests go on: a single one may be ignored, and followers have nothing to say to each other.
            bool hasAsked = _hasAsked;
            _hasAsked = false;
            if (!hasAsked && _silentTicks == 0) return null;
            if (++_silentTicks < TicksPerTimeout << _doublings || !hasAsked) return null;

            // A long frame on a slow link looks the same, and must get through in the end.
            _doublings = Math.Min(_doublings + 1, DoublingsMax);
            return _silentTicks;
        }
    }

    private bool IsRequest(MessageKind kind) => carriesHeartbeats
        ? kind is MessageKind.Heartbeat
        : kind is MessageKind.PreVoteRequest or MessageKind.VoteRequest or MessageKind.AppendRequest or MessageKind.SnapshotChunk
            or MessageKind.ReadIndexRequest or MessageKind.ForwardedCommand;

    private bool IsAnswer(MessageKind kind) => carriesHeartbeats
        ? kind is MessageKind.HeartbeatResponse
        : kind is MessageKind.PreVoteResponse or MessageKind.VoteResponse or MessageKind.StaleTerm or MessageKind.AppendAccepted or MessageKind.AppendRejected
            or MessageKind.SnapshotProgress or MessageKind.ReadIndexResponse or MessageKind.ForwardedResult or MessageKind.IdentityNotice;
}
