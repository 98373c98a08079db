namespace DEngine.Network.Peers;

/// <summary>
/// Detects when a link's connection is open but nothing gets through, from the <see cref="Receipt"/>s in which the peer reports how many
/// bytes it has received. Time is counted in ticks, so a pause of this process does not count against the peer. Thread-safe.
/// </summary>
internal sealed class SilenceDetector
{
    public const int TicksPerTimeout = 10;

    private readonly Lock _gate = new();
    private long _sentBytes;
    private long _receivedBytes;
    private int _silentTicks;

    /// <summary>Resets the state for a new connection.</summary>
    public void Begin()
    {
        lock (_gate) (_sentBytes, _receivedBytes, _silentTicks) = (0, 0, 0);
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

    /// <summary>
    /// Advances the time by one tick. Returns the number of ticks for which the connection has been silent if that is too many, or null otherwise.
    /// </summary>
    public int? Tick()
    {
        lock (_gate) return ++_silentTicks >= TicksPerTimeout ? _silentTicks : null;
    }
}
