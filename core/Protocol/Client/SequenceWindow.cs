using DEngine.Protocol.Primitives;

namespace DEngine.Protocol.Client;

/// <summary>
/// Assigns sequence numbers, starting at 1, to a session's operations, and holds the operations that are in flight. Their numbers span at most the session's
/// window, so a ring buffer is used instead of a hash table.
/// </summary>
internal sealed class SequenceWindow<T>
    where T : class
{
    private T?[] _ring = new T?[4];

    /// <summary>The lowest number in flight, or <see cref="Next"/> if there is none.</summary>
    public ulong Oldest { get; private set; } = 1;

    public ulong Next { get; private set; } = 1;

    public int Count { get; private set; }

    /// <summary>Returns the operation with this sequence number, or null if it is not in flight.</summary>
    public T? Find(ulong sequence) => sequence >= Oldest && sequence < Next ? _ring[IndexOf(sequence)] : null;

    /// <returns>The operation's number.</returns>
    public ulong Add(T operation)
    {
        if (Next - Oldest == (ulong)_ring.Length) Grow();
        _ring[IndexOf(Next)] = operation;
        Count++;
        return Next++;
    }

    public void Remove(ulong sequence)
    {
        Invariant.Holds(Find(sequence) is not null, "an operation leaves its session's window once", sequence, Oldest);
        _ring[IndexOf(sequence)] = null;
        Count--;
        while (Oldest < Next && _ring[IndexOf(Oldest)] is null) Oldest++;
    }

    /// <summary>Appends the operations in the order of their numbers.</summary>
    public void CopyTo(List<T> target)
    {
        for (ulong sequence = Oldest; sequence < Next; sequence++)
        {
            if (_ring[IndexOf(sequence)] is { } operation) target.Add(operation);
        }
    }

    /// <summary>Removes all operations. Their numbers stay used.</summary>
    public void Clear()
    {
        Array.Clear(_ring);
        (Oldest, Count) = (Next, 0);
    }

    /// <summary>Restarts the numbering at 1, for a new session.</summary>
    public void Restart()
    {
        Invariant.Holds(Count == 0, "a new session has no operation in flight", Count, Next);
        Oldest = Next = 1;
    }

    private int IndexOf(ulong sequence) => (int)sequence & (_ring.Length - 1);

    private void Grow()
    {
        var larger = new T?[2 * _ring.Length];
        for (ulong sequence = Oldest; sequence < Next; sequence++) larger[(int)sequence & (larger.Length - 1)] = _ring[IndexOf(sequence)];
        _ring = larger;
    }
}
