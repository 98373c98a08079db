using DEngine.Protocol.Primitives;

namespace DEngine.Core.Replication;

/// <summary>
/// The unacknowledged messages to one peer, oldest first. The ring is limited in messages and in bytes, so that a slow peer is not overwhelmed (S3).
/// </summary>
internal sealed class InflightWindow(int messagesMax, long bytesMax)
{
    private readonly (long LastIndex, long Bytes)[] _ring = new (long, long)[messagesMax];
    private int _head;

    public int Count { get; private set; }

    public long Bytes { get; private set; }

    public bool IsFull => Count == _ring.Length || Bytes >= bytesMax;

    public void Add(long lastIndex, long bytes)
    {
        Invariant.Holds(!IsFull, "nothing is sent into a full window", Count, Bytes);
        Invariant.Holds(Count == 0 || lastIndex > _ring[(_head + Count - 1) % _ring.Length].LastIndex, "messages are sent in order", lastIndex, Count);
        _ring[(_head + Count) % _ring.Length] = (lastIndex, bytes);
        Count++;
        Bytes += bytes;
    }

    /// <summary>Removes the messages that end at or before <paramref name="index"/>, because an acknowledgment also covers all earlier entries.</summary>
    public void FreeUpTo(long index)
    {
        while (Count > 0 && _ring[_head].LastIndex <= index)
        {
            Bytes -= _ring[_head].Bytes;
            _head = (_head + 1) % _ring.Length;
            Count--;
        }
    }

    public void Clear()
    {
        _head = 0;
        Count = 0;
        Bytes = 0;
    }
}
