using DEngine.Protocol.Wire;
using DEngine.Protocol.Wire.Frames;

namespace DEngine.Network.Peers;

/// <summary>
/// Detects when a link's connection is open but nothing gets through. A peer that sends <see cref="Receipt"/>s, which report how many bytes it has
/// received, is checked by those. An older peer is checked by whether it responds to requests. Time is counted in ticks, so a pause of this process
/// does not count against the peer. Thread-safe.
/// </summary>
/// <param name="carriesHeartbeats">Whether this is the peer's second link, which carries heartbeats.</param>
internal sealed class SilenceDetector(bool carriesHeartbeats)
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

    public static MessageKind KindOf(ReadOnlySpan<byte> frame) =>
        frame.Length > FrameFormat.HeaderBytes ? (MessageKind)frame[FrameFormat.HeaderBytes] : default;

    /// <summary>Resets the state for a new connection.</summary>
    public void Begin(bool hasReceipts)
    {
        lock (_gate) (_hasReceipts, _hasAsked, _sentBytes, _receivedBytes, _silentTicks) = (hasReceipts, false, 0, 0, 0);
    }

    /// <summary>Counts bytes that are being sent. Call it before they are passed to the socket.</summary>
    public void OnSending(int bytes) => Interlocked.Add(ref _sentBytes, bytes);

    public void OnReceipt(Receipt receipt)
    {
        lock (_gate)
        {
            if (receipt.IsHeldUp || receipt.ReceivedBytes > _receivedBytes || receipt.ReceivedBytes == Interlocked.Read(ref _sentBytes)) _silentTicks = 0;
            _receivedBytes = receipt.ReceivedBytes;
        }
    }

    /// <summary>Records that a frame is being sent over the link.</summary>
    public void OnFrame(ReadOnlySpan<byte> frame)
    {
        if (!_hasReceipts && IsRequest(KindOf(frame))) _hasAsked = true;
    }

    /// <summary>Records that a frame has arrived from the peer, over any connection.</summary>
    public void OnMessageReceived(MessageKind kind)
    {
        if (_hasReceipts || !IsResponse(kind)) return;
        lock (_gate) (_hasAsked, _silentTicks, _doublings) = (false, 0, 0);
    }

    /// <summary>
    /// Advances the time by one tick. Returns the number of ticks for which the connection has been silent if that is too many, or null otherwise.
    /// </summary>
    public int? Tick()
    {
        lock (_gate)
        {
            if (_hasReceipts) return ++_silentTicks >= TicksPerTimeout ? _silentTicks : null;

            // Silence is reported only while requests are still being sent, because a single request may be ignored, and followers send nothing to each other.
            bool hasAsked = _hasAsked;
            _hasAsked = false;
            if (!hasAsked && _silentTicks == 0) return null;
            if (++_silentTicks < TicksPerTimeout << _doublings || !hasAsked) return null;

            // Double the timeout, because a long frame on a slow link looks the same, and must get through eventually.
            _doublings = Math.Min(_doublings + 1, DoublingsMax);
            return _silentTicks;
        }
    }

    private bool IsRequest(MessageKind kind) => carriesHeartbeats
        ? kind is MessageKind.Heartbeat
        : kind is MessageKind.PreVoteRequest or MessageKind.VoteRequest or MessageKind.AppendRequest or MessageKind.SnapshotChunk
            or MessageKind.ReadIndexRequest or MessageKind.ForwardedCommand;

    private bool IsResponse(MessageKind kind) => carriesHeartbeats
        ? kind is MessageKind.HeartbeatResponse
        : kind is MessageKind.PreVoteResponse or MessageKind.VoteResponse or MessageKind.StaleTerm or MessageKind.AppendAccepted or MessageKind.AppendRejected
            or MessageKind.SnapshotProgress or MessageKind.ReadIndexResponse or MessageKind.ForwardedResult or MessageKind.IdentityNotice;
}
